package results

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

// packet encodes a subunit packet with a time, a tag and, if text is not empty, a file.
func packet(status uint16, id, file, text string) string {
	str := func(p []byte, s string) []byte {
		return append(binary.BigEndian.AppendUint16(p, 0x4000|uint16(len(s))), s...)
	}
	flags := 0x2000 | hasID | hasTime | hasTags | status
	body := str(append(str([]byte{0x60, 0, 0, byte(status), 0}, id), 1), "worker-0")
	if text != "" {
		flags, body = flags|hasFile|hasMIME, str(str(str(body, "text/plain"), file), text)
	}
	p := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16([]byte{signature}, flags), 0x4000|uint16(len(body)+9))
	p = append(p, body...)
	return string(binary.BigEndian.AppendUint32(p, crc32.ChecksumIEEE(p)))
}

func planned(ids ...string) (out string) {
	for _, id := range ids {
		out += packet(exists, id, "", "")
	}
	return out
}

func ran(id string, status uint16) string {
	return packet(inProgress, id, "", "") + packet(0, id, "pythonlogging:''", "noise\n") + packet(status, id, "", "")
}

// goJSON converts "action test output" strings to events for package p.
func goJSON(events ...string) (out string) {
	for _, e := range events {
		f := append(strings.SplitN(e, " ", 3), "", "")
		out += fmt.Sprintf("{\"Action\":%q,\"Package\":\"x/p\",\"Test\":%q,\"Output\":%q}\n", f[0], strings.Trim(f[1], "-"), f[2])
	}
	return out
}

const setUpB = "setUpClass (t.B)"

var (
	tempest = planned("t.A.one[id-1,smoke]", "t.B.one[id-2]", "t.B.two[id-3]", "t.BB.one") + ran("t.A.one[id-1,smoke]", 3) + ran("t.BB.one", 3)
	good    = planned("a", "b") + ran("a", 3) + ran("b", 3)
)

// want is the verdict, the totals, then each bad test and each problem.
var cases = []struct {
	name, in string
	o        Options
	want     string
}{
	{"subunit", good, Options{}, "green 2 planned, 2 passed"},
	{"subunit after text", "hello ン\n" + good + "ン bye\n", Options{}, "green 2 planned, 2 passed"},
	{"subunit setUpClass fails", tempest + packet(0, setUpB, "traceback", "Traceback:\n") + packet(0, setUpB, "traceback", "KeyError: 500\n") + packet(6, setUpB, "", ""), Options{},
		"red 4 planned, 2 passed, 2 not run; 1 setup failed|t.B.one not run setup failed: KeyError: 500|t.B.two not run setup failed: KeyError: 500|setUpClass (t.B) failed KeyError: 500"},
	{"subunit class skipped", tempest + packet(5, setUpB, "reason", "no Cinder"), Options{}, "green 4 planned, 2 passed, 2 skipped"},
	{"subunit statuses", ran("a", 4) + ran("b", 5) + ran("c", 6) + ran("c", 3) + ran("d", 7) + packet(inProgress, "e", "", ""), Options{},
		"red 5 reported, 1 failed, 1 skipped, 1 failed as expected, 1 passed unexpectedly, 1 lost|a passed unexpectedly|c failed|e lost"},
	{"subunit cut", good[:len(good)-3], Options{}, "red 2 planned, 1 passed, 1 lost|b lost|the stream ends inside the packet at byte 272"},
	{"subunit flipped bit", good[:len(good)-6] + "X" + good[len(good)-5:], Options{}, "red 2 planned, 1 passed, 1 lost|b lost|the packet at byte 272 has an incorrect checksum"},
	{"subunit huge", good + "\xb3\x20\x00\xff\xff\xff\xff\x00", Options{}, "red 2 planned, 2 passed|the packet at byte 300 is damaged"},
	{"subunit without a signature", good + "hello X" + packet(6, "c", "", "")[1:], Options{}, "red 2 planned, 2 passed|the packet at byte 306 is damaged"},
	{"subunit without a signature, then text", "X" + packet(6, "c", "", "")[1:] + "hello" + good, Options{}, "red 0 reported|the packet at byte 0 is damaged"},
	{"subunit empty, allowed", "", Options{Format: "subunit", Empty: true}, "green 0 reported"},
	{"subunit nameless failure", good + packet(6, "", "", ""), Options{}, "red 2 planned, 2 passed|the packet at byte 300 is damaged"},
	{"subunit of text", "no such command\n", Options{Format: "subunit", Empty: true}, `red 0 reported|no test results in the format "subunit"`},
	{"subunit empty", "", Options{Format: "subunit"}, "red 0 reported|no tests ran"},
	{"subunit listed", ran("a[id-1]", 3), Options{Expect: []string{"a[id-1]", "b"}}, "red 2 planned, 1 passed, 1 not run|b not run expected, but not in the results"},

	{"tap", "TAP version 13\n1..3\nok 1 - C# works\nok 2 # SKIP why\nnot ok 3 later # TODO soon\n", Options{}, "green 3 planned, 1 passed, 1 skipped, 1 failed as expected"},
	{"tap skip that is not ok", "1..2\nok 1\nnot ok 2 later # SKIP no disk\n", Options{}, "green 2 planned, 1 passed, 1 skipped"},
	{"tap plan last, no numbers", "ok\r\nok - b\r\n1..2", Options{}, "green 2 planned, 2 passed"},
	{"tap short", "1..3\nok 1\nok 2\n", Options{}, "red 3 planned, 2 passed, 1 not run|3 not run"},
	{"tap twice", "1..3\nok 1\nok 3\nok 3\n", Options{}, "red 3 planned, 2 passed, 1 not run|2 not run|test 3 is reported twice"},
	{"tap long", "1..1\nok 1\nok 2\n", Options{}, "red 2 planned, 2 passed|test 2 is outside the plan 1..1"},
	{"tap no plan", "ok 1\n", Options{}, "red 1 reported, 1 passed|there is no plan, so the stream may be incomplete"},
	{"tap yaml", "1..1\n    ok 1 - sub\nnot ok 1 - \x1b[31mdisk\n  ---\n  ok 7\n  got: 23\n  ...\n", Options{}, "red 1 planned, 1 failed|1 disk failed got: 23"},
	{"tap todo passes", "1..1\nok 1 # todo x\n", Options{}, "red 1 planned, 1 passed unexpectedly|1 passed unexpectedly x"},
	{"tap bail", "1..2\nok 1\nBail out! no db\nok 2\n", Options{}, "red 2 planned, 1 passed, 1 not run|2 not run bailed out: no db|bailed out: no db"},
	{"tap subtest bails", "1..1\n    Bail out! no db\nok 1\n", Options{}, "red 1 planned, 1 not run|1 not run bailed out: no db|bailed out: no db"},
	{"tap quotes a bail", "1..1\nok 1\n  ---\n  got: |\n\n    Bail out!\n  ...\n", Options{}, "green 1 planned, 1 passed"},
	{"tap parent decides", "1..1\n    not ok 1 - first try\n    ok 2\n    1..2\nok 1\n", Options{}, "green 1 planned, 1 passed"},
	{"tap all skipped", "1..0 # SKIP why\n", Options{}, "red 0 planned|no tests ran"},
	{"tap all skipped, allowed", "1..0 # SKIP why\n", Options{Empty: true}, "green 0 planned"},
	{"tap in UTF-16", "\xff\xfe1\x00.\x00.\x001\x00\n\x00o\x00k\x00\n\x00", Options{}, "green 1 planned, 1 passed"},
	{"tap huge plan", "1..99999999999\n", Options{}, "red 0 planned|a plan of 99999999999 tests is too large"},

	{"junit", "\xef\xbb\xbf<testsuites><testsuite tests='2'><testsuite><testcase name='a' time='1,234.5'/></testsuite><testcase name='a'><skipped/></testcase></testsuite></testsuites>", Options{}, "green 2 reported, 1 passed, 1 skipped"},
	{"junit latin-1 and colours", "<?xml version='1.0' encoding='ISO-8859-1'?><testsuite><testcase classname='c' name='caf\xe9'><failure>\x1b[31mred\x1b[0m\x00</failure><system-out>x</system-out></testcase></testsuite>", Options{}, "red 1 reported, 1 failed|c.café failed red"},
	{"junit latin-1 after a mark", "\xef\xbb\xbf<testsuite><testcase classname='c' name='caf\xe9'><failure>x</failure></testcase></testsuite>", Options{}, "red 1 reported, 1 failed|c.café failed x"},
	{"junit setup", "<testsuite><testcase classname='' name='setUpClass (t.B)'><error message='boom'/></testcase></testsuite>", Options{}, "red 0 reported; 1 setup failed|setUpClass (t.B) failed boom"},
	{"junit interrupted", "<testsuite tests='1'><testcase classname='c' name='a'/><testcase time='0.000'/></testsuite>", Options{}, "red 2 reported, 1 passed, 1 lost|a test without a name lost the run was interrupted"},
	{"junit flaky", "<testsuite tests='3' errors='2'><testcase name='a'><flakyError/><flakyError/></testcase></testsuite>", Options{}, "green 1 reported, 1 passed"},
	{"junit flaky, and one more", "<testsuite tests='3'><testcase name='a'><flakyFailure/></testcase></testsuite>", Options{}, "red 1 reported, 1 passed|a suite claims 3 tests, but lists 1"},
	{"junit amid text", "plugins: <none> & more\n. [100%]<?xml version='1.0'?><testsuites><testsuite tests='1'><testcase name='a'/></testsuite></testsuites>\nwarning: 1 < 2\n", Options{}, "green 1 reported, 1 passed"},
	{"junit fewer", "<testsuites tests='3'><testsuite tests='3'><testcase name='a'/></testsuite></testsuites>", Options{}, "red 1 reported, 1 passed|a suite claims 3 tests, but lists 1"},
	{"junit hides a failure", "<testsuites errors='10'><testsuite failures='0' errors='10'><testcase name='a'/></testsuite></testsuites>", Options{}, "red 1 reported, 1 passed|a suite claims failures, but lists none"},
	{"junit disabled", "<testsuite failures='0'><testcase name='DISABLED_a' status='notrun'/></testsuite>", Options{}, "red 1 reported, 1 skipped|no tests ran"},
	{"junit not run", "<testsuite><testcase name='a'/><testcase name='b' status='notrun'><skipped message='no executable'/></testcase><testcase name='c' status='notrun'><skipped message='SKIP_RETURN_CODE=4'/></testcase></testsuite>", Options{}, "red 3 reported, 1 passed, 1 skipped, 1 not run|b not run no executable"},
	{"junit references", "<testsuite><testcase name='a&#38;&amp;'><failure>&#27;[31mred&#x1B;[0m&#0;</failure></testcase></testsuite>", Options{}, "red 1 reported, 1 failed|a&& failed red"},
	{"junit status", "<testsuite failures='1'><testcase name='a' status='FAILED'/><testcase name='b' status='run'/></testsuite>", Options{}, "red 2 reported, 1 passed, 1 failed|a failed"},
	{"junit of a web page", "<html>502</html>", Options{Empty: true}, `red 0 reported|no test results in the format "junit"`},
	{"junit cut", "<testsuite><testcase name='a'/>", Options{}, "red 1 reported, 1 passed|the file is truncated or damaged: XML syntax error on line 1: unexpected EOF"},
	{"junit count", "<testsuite><testcase name='a'/></testsuite>", Options{AtLeast: 2}, "red 1 reported, 1 passed|expected at least 2 tests, found 1"},
	{"junit empty", "<testsuite tests='0'/>", Options{}, "red 0 reported|no tests ran"},
	{"junit deep", strings.Repeat("<a>", 200), Options{}, "red 0 reported|the elements are nested too deeply"},

	{"go", "go: downloading x\n" + goJSON("start", "run A", "run A/x", "pass A/x", "pass A", "pass"), Options{Expect: []string{"A"}}, "green 1 planned, 1 passed"},
	{"go subtest fails", goJSON("run A", "run A/x", "output A/x a.go:1: no", "output A/x --- FAIL: A/x", "fail A/x", "run A/y", "pass A/y", "fail A", "fail"), Options{}, "red 2 reported, 1 passed, 1 failed|x/p A/x failed a.go:1: no"},
	{"go parent fails", goJSON("run A", "run A/x", "pass A/x", "fail A", "fail"), Options{}, "red 2 reported, 1 passed, 1 failed|x/p A failed"},
	{"go build fails", `{"ImportPath":"x/p [x/p.test]","Action":"build-output","Output":"a.go:3: undefined: y\n"}` + "\n" + `{"ImportPath":"x/p [x/p.test]","Action":"build-fail"}` + "\n" + goJSON("start", "output - FAIL x/p [build failed]", "fail"), Options{}, "red 0 reported; 1 setup failed|x/p failed a.go:3: undefined: y"},
	{"go timeout", goJSON("run A", "output A panic: test timed out", "output A goroutine 1", "fail"), Options{Expect: []string{"A", "B"}}, "red 2 planned, 1 not run, 1 lost|x/p A lost panic: test timed out|B not run expected, but not in the results"},
	{"go TestMain fails", goJSON("run A", "pass A", "output - leak", "fail"), Options{}, "red 1 reported, 1 passed; 1 setup failed|x/p failed leak"},
	{"go cut", goJSON("run A", "pass A"), Options{}, "red 1 reported, 1 passed|the stream ends before the result of x/p"},
	{"go cut in a line", goJSON("run A", "pass A", "pass") + `{"Action":"fa`, Options{}, "red 1 reported, 1 passed|line 4 is truncated or damaged"},
	{"go 1.23 build fails", goJSON("run A", "pass A", "pass") + "FAIL\tx/q [build failed]\n", Options{}, "red 1 reported, 1 passed; 1 setup failed|x/q failed [build failed]"},
	{"go event after text", goJSON("run A", "pass A", "pass") + "x" + goJSON("fail"), Options{}, "red 1 reported, 1 passed|line 4 is truncated or damaged"},
	{"go benchmark", goJSON("run BenchmarkA", "run BenchmarkA/x", "pass"), Options{}, "green 1 reported, 1 passed"},
	{"go benchmark crashes", goJSON("run BenchmarkA", "fail"), Options{}, "red 1 reported, 1 lost|x/p BenchmarkA lost"},
	{"go of text", "go: not found\n", Options{Format: "go", Empty: true}, `red 0 reported|no test results in the format "go"`},
	{"go nothing selected", goJSON("start", "output - ok [no tests to run]", "pass"), Options{}, "red 0 reported|no tests ran"},
	{"go no test files", goJSON("start", "skip"), Options{}, "red 0 reported|no tests ran"},

	{"a log", "okay then\nok  \tx/p\t0.1s\n", Options{Empty: true}, "red 0 reported|not a test result; it begins with: okay then"},
	{"nothing", "", Options{Empty: true}, "red 0 reported|no test results: the output is empty"},
}

func describe(r *Report) string {
	parts := []string{map[bool]string{true: "green ", false: "red "}[r.Green()] + r.Sum()}
	for _, x := range r.Bad() {
		parts = append(parts, strings.TrimSpace(x.Name()+" "+string(x.Status)+" "+x.Reason()))
	}
	return strings.Join(append(parts, r.Problems...), "|")
}

func TestRead(t *testing.T) {
	t.Parallel()
	for _, c := range cases {
		for _, in := range []io.Reader{strings.NewReader(c.in), iotest.OneByteReader(strings.NewReader(c.in))} {
			if got := describe(Read(in, c.o)); got != c.want {
				t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
			}
		}
	}
}

// Debian 12's Tempest 33 wrote this stream against a real Keystone, and exited with code 0.
// The cloud had no compute service, so one class failed its setup and another was skipped.
func TestRealTempest(t *testing.T) {
	t.Parallel()
	stream, err := os.ReadFile("testdata/tempest.subunit")
	if err != nil {
		t.Fatal(err)
	}
	const class = "tempest.api.compute.servers.test_instance_actions_negative.InstanceActionsNegativeTestJSON"
	const why = "tempest.lib.exceptions.EndpointNotFound: Endpoint not found"
	got := strings.Split(describe(Read(bytes.NewReader(stream), Options{})), "|")
	if !slices.EqualFunc(got, []string{
		"red 6 planned, 3 passed, 1 skipped, 2 not run; 1 setup failed",
		class + ".test_get_instance_action_invalid_request not run setup failed: " + why,
		class + ".test_list_instance_actions_non_existent_server not run setup failed: " + why,
		"setUpClass (" + class + ") failed " + why,
	}, strings.HasPrefix) {
		t.Error(strings.Join(got, "\n"))
	}
}

// The rest of the stream is sent only once the first result has been reported.
func TestResultsArriveLive(t *testing.T) {
	t.Parallel()
	for _, parts := range [][2]string{{ran("a", 3), ran("b", 3)}, {"ok 1\n", "ok 2\n1..2\n"}, {goJSON("run A", "pass A"), goJSON("pass")}} {
		var stream bytes.Buffer
		stream.WriteString(parts[0])
		r := Read(&stream, Options{Ended: func(Test) { stream.WriteString(parts[1]); parts[1] = "" }})
		if !r.Green() || stream.Len() > 0 || parts[1] != "" {
			t.Errorf("%q: %s", parts[0], describe(r))
		}
	}
}

func TestOutputIsBounded(t *testing.T) {
	t.Parallel()
	r := Read(strings.NewReader("1..1\nnot ok 1 "+strings.Repeat("n", 2*maxName)+"\n"+strings.Repeat("# "+strings.Repeat("x", 999)+"\n", 20)+"# the end\n"), Options{})
	if x := r.Tests[0]; len(x.ID) > maxName || len(x.Why) > maxWhy || x.Reason() != "the end" {
		t.Errorf("%d bytes of name, %d of output, ending in %.20q", len(x.ID), len(x.Why), x.Reason())
	}
}

// fuzz checks that no raw control characters get through, and that the verdict survives a
// round trip through JUnit.
func fuzz(f *testing.F, format Format) {
	for _, c := range cases {
		if strings.HasPrefix(c.name, string(format)) {
			f.Add([]byte(c.in))
		}
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		r := Read(bytes.NewReader(in), Options{Format: format})
		if text := describe(r); strings.ContainsAny(text, "\x1b\x00\r") {
			t.Errorf("raw text: %q", text)
		}
		if len(r.Tests) > 1000 {
			return
		}
		if again := Read(bytes.NewReader(JUnit([]string{"<&>"}, []*Report{r})), Options{}); again.Green() != r.Green() {
			t.Errorf("%s became %s", describe(r), describe(again))
		}
	})
}

func FuzzSubunit(f *testing.F) { fuzz(f, "subunit") }
func FuzzTAP(f *testing.F)     { fuzz(f, "tap") }
func FuzzJUnit(f *testing.F)   { fuzz(f, "junit") }
func FuzzGo(f *testing.F)      { fuzz(f, "go") }
func FuzzGuess(f *testing.F)   { fuzz(f, "") }

func TestAReportAfterMuchOutputOfPytest(t *testing.T) {
	t.Parallel()
	text := "= test session starts =\n" + strings.Repeat("a.py .\n", lookAhead/4) + "<testsuite><testcase name='a'/></testsuite>"
	if r := Read(strings.NewReader(text), Options{}); !r.Green() {
		t.Errorf("%+v", r)
	}
}
