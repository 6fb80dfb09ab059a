"""PUT /ACCOUNT takes an amount. Only the leader writes it."""
import json, sqlite3, urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer

ELECTOR = "http://127.0.0.1:9400/leader?election=payments"  # the one beside this service
db = sqlite3.connect("payments.db", isolation_level=None)
db.execute("CREATE TABLE IF NOT EXISTS balance (account TEXT PRIMARY KEY, amount INT, lineage INT, epoch INT)")
WRITE = """INSERT INTO balance AS held VALUES (?, ?, ?, ?) ON CONFLICT (account) DO UPDATE
  SET amount = excluded.amount, lineage = excluded.lineage, epoch = excluded.epoch
  WHERE (held.lineage, held.epoch) <= (excluded.lineage, excluded.epoch)"""

def leadership():
    """The token (lineage, epoch) while this service leads, else None."""
    try:
        with urllib.request.urlopen(ELECTOR, timeout=1) as answer:
            found = json.load(answer)
            return found["lineage"], int(found["epoch"])
    except OSError:  # 503: it does not lead
        return None

class Payments(BaseHTTPRequestHandler):
    def do_PUT(self):
        amount = int(self.rfile.read(int(self.headers["content-length"])))
        known = tuple(int(self.headers.get(f"herald-{part}", 0)) for part in ("lineage", "epoch"))
        token = leadership()
        leads = token is not None and token >= known  # the guard
        written = leads and db.execute(WRITE, (self.path, amount, *token)).rowcount  # the fence
        self.send_response(200 if written else 421)  # 421 claims no effect: after an earlier write, answer 500
        self.end_headers()

HTTPServer(("127.0.0.1", 8080), Payments).serve_forever()
