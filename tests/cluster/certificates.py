"""A certificate authority for one test, made with openssl as docs/security.md says."""
import os
import ssl
import subprocess

NODE = "serverAuth,clientAuth"
DAYS = 30  # long enough to raise no alarm


class Authority:
    def __init__(self, folder, name="ca", days=DAYS):
        self.folder = folder
        os.makedirs(folder, exist_ok=True)
        self.cert, self.key = self.path(f"{name}.crt"), self.path(f"{name}.key")
        self._make(name, self.cert, self.key, "-addext", "keyUsage=critical,keyCertSign", days=days)

    def path(self, name):
        return os.path.join(self.folder, name)

    def issue(self, name, usage=NODE, names="IP:127.0.0.1,DNS:localhost", days=DAYS):
        """A certificate and its key; those that had the name before are replaced."""
        self._make(name, self.path(f"{name}.crt"), self.path(f"{name}.key"), "-CA", self.cert,
                   "-CAkey", self.key, "-addext", "basicConstraints=critical,CA:FALSE",
                   "-addext", f"extendedKeyUsage={usage}", "-addext", f"subjectAltName={names}",
                   days=days)

    def issue_to_client(self, name):
        self.issue(name, usage="clientAuth", names=f"DNS:{name}")

    def flags(self, name):
        """What `decreed` and `decree` are told to use a certificate that was issued."""
        return ["--tls-cert", self.path(f"{name}.crt"), "--tls-key", self.path(f"{name}.key"),
                "--tls-ca", self.cert]

    def context(self, name=None):
        """For Python's HTTPS client; with a certificate of its own, or without."""
        context = ssl.create_default_context(cafile=self.cert)
        if name:
            context.load_cert_chain(self.path(f"{name}.crt"), self.path(f"{name}.key"))
        return context

    @staticmethod
    def _make(name, cert, key, *more, days):
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-days", str(days), "-subj", f"/CN={name}", "-keyout", key, "-out", cert,
             *more],
            check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            timeout=30)
