// Command shop is the application of the lived-in site.
//
//	shop web             serves /healthz, /orders (GET counts, POST adds) and /uploads/NAME (PUT, GET)
//	shop worker          records in the table "beats" that it runs, five times a second
//	shop scheduler       likewise
//	shop listen ADDRESS  answers every request
//	shop sleep DURATION
//
// STATUS=404 in its environment makes it answer so to everything but /healthz. With FINISH=4s, a
// worker or scheduler takes that long to stop.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	switch role := os.Args[1]; role {
	case "web":
		serve(ctx, ":8080", routes(connect(ctx)))
	case "listen":
		serve(ctx, os.Args[2], http.HandlerFunc(greet))
	case "sleep":
		length, _ := time.ParseDuration(os.Args[2])
		rest(ctx, length)
	default:
		beat(ctx, connect(ctx), role)
		finish, _ := time.ParseDuration(os.Getenv("FINISH"))
		time.Sleep(finish)
	}
}

func rest(ctx context.Context, length time.Duration) (rested bool) {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(length):
		return true
	}
}

func connect(ctx context.Context) *sql.DB {
	db, err := sql.Open("pgx", "postgres://postgres@db/postgres?connect_timeout=2")
	if err != nil {
		log.Fatal(err)
	}

	for {
		_, err := db.Exec(`CREATE TABLE IF NOT EXISTS orders (id serial);
			CREATE TABLE IF NOT EXISTS beats (at timestamptz DEFAULT now(), role text, release text, process text)`)
		if err == nil || !rest(ctx, 300*time.Millisecond) {
			return db
		}
	}
}

func beat(ctx context.Context, db *sql.DB, role string) {
	process := strconv.FormatInt(time.Now().UnixNano(), 36)
	for rest(ctx, 200*time.Millisecond) {
		if _, err := db.Exec(`INSERT INTO beats (role, release, process) VALUES ($1, $2, $3)`, role, os.Getenv("RELEASE"), process); err != nil {
			log.Print(err)
		}
	}
}

func greet(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "release", os.Getenv("RELEASE")) }

func routes(db *sql.DB) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/healthz", greet)
	if status, err := strconv.Atoi(os.Getenv("STATUS")); err == nil {
		mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		return mux
	}

	query := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			var n int
			if err := db.QueryRow(text).Scan(&n); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			fmt.Fprintln(w, n)
		}
	}
	mux.HandleFunc("/{$}", greet)
	mux.Handle("GET /orders", query(`SELECT count(*) FROM orders`))
	mux.Handle("POST /orders", query(`INSERT INTO orders DEFAULT VALUES RETURNING id`))
	mux.Handle("GET /uploads/", http.FileServer(http.Dir("/")))
	mux.HandleFunc("PUT /uploads/{name}", storeUpload)
	return mux
}

func storeUpload(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = os.WriteFile(filepath.Join("/uploads", filepath.Base(r.PathValue("name"))), body, 0o644)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func serve(ctx context.Context, address string, handler http.Handler) {
	server := &http.Server{Addr: address, Handler: handler}
	go func() {
		log.Print("listening on ", address)
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	}()

	<-ctx.Done()
	server.Shutdown(context.Background())
}
