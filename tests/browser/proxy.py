"""Debian's nginx in front of one HTTP port, which it serves under a sub-path."""
import os
import socket
import subprocess

from chromium import installed
from harness import die_with_parent, expect, wait_until

SUB_PATH = "/tools/decree/"
_CONFIG = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path body;
  proxy_temp_path proxy;
  fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi;
  scgi_temp_path scgi;
  server {{
    listen 127.0.0.1:{port};
    location / {{ return 404; }}
    location {path} {{
      if (-f {outage}) {{ return 503; }}
      proxy_pass http://127.0.0.1:{upstream}/;
      proxy_set_header Host $http_host;
      proxy_buffering off;
      client_max_body_size 4m;
    }}
  }}
}}
"""


class Proxy:
    def __init__(self, cluster, upstream):
        self.port = cluster.free_port()
        self._folder = cluster.path(f"nginx-{self.port}")
        self._outage = os.path.join(self._folder, "outage")
        os.mkdir(self._folder)
        with open(os.path.join(self._folder, "nginx.conf"), "w", encoding="utf-8") as file:
            file.write(_CONFIG.format(port=self.port, path=SUB_PATH, outage=self._outage,
                                      upstream=upstream))

    def __enter__(self):
        self._process = subprocess.Popen(
            [installed("nginx"), "-p", self._folder, "-c", "nginx.conf", "-e", "stderr"],
            stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)
        wait_until("nginx listens", self._listens, 60)
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()

    def _listens(self):
        expect(self._process.poll() is None, "nginx has ended")
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def begin_outage(self):
        """New requests get 503; streams that are open go on."""
        with open(self._outage, "w", encoding="utf-8"):
            pass

    def end_outage(self):
        os.unlink(self._outage)
