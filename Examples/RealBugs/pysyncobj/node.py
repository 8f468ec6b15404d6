"""A replicated list with a journal and a dump file. `ADD x` answers after the commit; `LIST` shows this node's copy."""
import os, socketserver, sys
from pysyncobj import SyncObj, SyncObjConf, SyncObjException  # type: ignore[import-not-found]
from pysyncobj.batteries import ReplList  # type: ignore[import-not-found]

values = ReplList()
raft = SyncObj(sys.argv[1], sys.argv[2:], consumers=[values], conf=SyncObjConf(
    journalFile="journal", fullDumpFile="dump", connectionRetryTime=0.3))

class Client(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        words = self.rfile.readline().decode().split()
        try:
            if words[:1] == ["ADD"]:
                values.append(words[1], sync=True, timeout=60)
                answer = "OK"
            else:
                answer = "OK " + " ".join(values.rawData())
        except SyncObjException as error:
            answer = f"UNKNOWN {error.errorCode}"
        self.wfile.write(answer.encode() + b"\n")

class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, request_queue_size = True, 128

Server(("127.0.0.1", int(os.environ["PORT_CLIENT"])), Client).serve_forever()
