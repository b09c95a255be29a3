#!/usr/bin/env python3
"""Receives Alertmanager's notifications, and prints each alert's status, severity and labels."""
import http.server
import json


class Pager(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        for alert in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]:
            print(alert["status"], alert["labels"].get("severity"), json.dumps(alert["labels"]), flush=True)
        self.send_response(200)
        self.end_headers()


http.server.HTTPServer(("127.0.0.1", 9099), Pager).serve_forever()
