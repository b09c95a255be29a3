// Command shop is the application of the trial with PostgreSQL: a web process that queues work,
// a worker, a scheduler and a migration. Each writes what it does into the database.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// db speaks just enough of PostgreSQL's protocol for simple queries as a trusted user.
type db struct {
	sync.Mutex
	conn net.Conn
	in   *bufio.Reader
}

func connect() *db {
	conn, err := net.Dial("tcp", os.Getenv("DATABASE"))
	if err != nil {
		log.Fatal(err)
	}
	d := &db{conn: conn, in: bufio.NewReader(conn)}
	d.ask("", "\x00\x03\x00\x00user\x00postgres\x00\x00")
	return d
}

// ask sends a message, and returns the first value of the last row of the answer.
func (d *db) ask(kind, body string) (value string) {
	d.Lock()
	defer d.Unlock()
	d.conn.Write(append(binary.BigEndian.AppendUint32([]byte(kind), uint32(len(body)+4)), body...))
	for {
		var head [5]byte
		if _, err := io.ReadFull(d.in, head[:]); err != nil {
			log.Fatal(err)
		}
		rest := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
		io.ReadFull(d.in, rest)
		switch head[0] {
		case 'E':
			log.Fatalf("%q", rest)
		case 'D':
			value = string(rest[6:])
		case 'Z':
			return value
		}
	}
}

func (d *db) query(format string, args ...any) string {
	return d.ask("Q", fmt.Sprintf(format, args...)+"\x00")
}

func main() {
	release, d := os.Getenv("RELEASE"), connect()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if release != os.Getenv("TAG") || len(os.Getenv("DIGEST")) != len("sha256:")+64 {
		log.Fatal("the Compose variables do not name this release")
	}
	switch os.Args[1] {
	case "migrate":
		d.query("insert into migrations values (%s)", release)
		time.Sleep(1500 * time.Millisecond)
		d.query("alter table queue add column if not exists since_%s int", release)
		fmt.Println("migrated to", release)
	case "worker": // work that it has taken is lost unless it gets time to finish
		for ctx.Err() == nil {
			ids := d.query("with t as (update queue set taken = true where id in (select id from queue where not taken for update skip locked) returning id) select coalesce(string_agg(id::text, ','), '0') from t")
			time.Sleep(400 * time.Millisecond)
			d.query("update queue set done = done + 1, since_%s = 1 where id in (%s)", release, ids)
		}
	case "scheduler": // it goes on for a while after it is asked to stop
		id := d.query("insert into schedulers (release) values (%s) returning id", release)
		for left := 6; left > 0; time.Sleep(100 * time.Millisecond) {
			if d.query("update schedulers set last = clock_timestamp() where id = %s", id); ctx.Err() != nil {
				left--
			}
		}
	case "release":
		fmt.Println("this is", release)
	default:
		srv := &http.Server{Addr: os.Args[1], Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if w.Header().Set("X-Served-By", release); r.URL.Path != "/healthz" {
				fmt.Fprintln(w, d.query("insert into queue (since_%s) values (0) returning id", release))
			}
		})}
		go srv.ListenAndServe()
		<-ctx.Done()
		srv.Shutdown(context.Background())
	}
}
