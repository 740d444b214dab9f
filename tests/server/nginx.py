"""A real nginx with auth_basic in front of an admin port."""
import os
import shutil

from servers import Process

CONFIGURATION = """
daemon off; master_process off; pid nginx.pid;
events {}
http {
  access_log access.log;
  client_body_temp_path body; proxy_temp_path proxy;
  fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  server {
    listen 127.0.0.1:%d;
    location /ashlar/ {
      auth_basic "Ashlar";
      auth_basic_user_file htpasswd;
      proxy_pass %s/;
      %s
    }
  }
}
"""


class Nginx(Process):
    """Serves the port at `url`, to the user "door" with the password "bell"."""

    def __init__(self, folder, admin_port, directives):
        super().__init__(folder)
        self.url = f"http://127.0.0.1:{self.port}/ashlar"
        (folder / "htpasswd").write_text("door:{PLAIN}bell\n")
        (folder / "nginx.conf").write_text(CONFIGURATION % (self.port, admin_port.url, directives))

    def command(self):
        program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
        assert program, "nginx is missing; run scripts/dependencies test"
        return [program, "-p", self.folder, "-c", self.folder / "nginx.conf", "-e", "stderr"]
