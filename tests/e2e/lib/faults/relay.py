"""A TCP relay that can delay, lose and cut what passes through it."""

import contextlib
import select
import socket
import socketserver
import threading


class Relay(socketserver.ThreadingTCPServer):
    """Forwards TCP to `target_port`. hold() keeps back what the present connections send, as a short partition does."""

    daemon_threads = True
    loses_answers = False

    def __init__(self, target_port=None):
        super().__init__(("127.0.0.1", 0), None)
        self.port, self.target_port, self.gates, self.held = self.server_address[1], target_port, [], b""
        self.clients = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, client, _):
        if self.target_port is None:
            return
        self.clients.append(client)
        self.gates.append(gate := threading.Event())
        gate.set()
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target_port)) as target:
            for side in client, target:
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := (ready := select.select([client, target], [], [])[0][0]).recv(1 << 20):
                if ready is client and not gate.is_set():
                    self.held += data
                    gate.wait()
                if ready is client or not self.loses_answers:
                    (target if ready is client else client).sendall(data)

    def cut(self):
        """Closes the present connections, and all new ones until `target_port` is set again."""
        self.target_port = None
        for client in self.clients:
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def hold(self):
        for gate in self.gates:
            gate.clear()

    def release(self):
        for gate in self.gates:
            gate.set()

    def __exit__(self, *_):
        self.release()
        self.shutdown()
        self.server_close()
