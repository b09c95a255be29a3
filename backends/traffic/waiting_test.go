package traffic

import "testing"

// The counters are those of HAProxy 2.6 after a 200, a 404, a stream and a page that hangs.
func TestHAProxyShowsWaitingRequests(t *testing.T) {
	t.Parallel()
	const head = "# pxname,svname,stot,hrsp_1xx,hrsp_2xx,hrsp_3xx,hrsp_4xx,hrsp_5xx,hrsp_other\nb,a,4,0,2,0,1,0,0\n"
	for backend, want := range map[string]int64{"b,BACKEND,4,0,1,0,1,0,0": 1, "b,BACKEND,4,0,2,0,1,1,0": 0} {
		side := nothing("b")
		if err := readStat(head+backend, &side); err != nil || side.Waiting != want || side.Refused != 1 {
			t.Errorf("%s: got %+v, %v; want %d waiting and 1 refused", backend, side, err, want)
		}
	}
}
