"""The client of the programs in docs/recipes.md.

NODES lists the nodes' HTTP addresses, separated by commas. DECREE_TLS_CA and DECREE_TOKEN_FILE name
files, as they do for the command line.
"""
import os
import ssl
from pathlib import Path

import decree

authority, token_file = os.environ.get("DECREE_TLS_CA"), os.environ.get("DECREE_TOKEN_FILE")
db = decree.Client(os.environ.get("NODES", "127.0.0.1:4780"), timeout=60,
                   tls=ssl.create_default_context(cafile=authority) if authority else None,
                   token=Path(token_file).read_text() if token_file else None)
