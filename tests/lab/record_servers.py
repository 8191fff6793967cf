"""Shell commands of a web server that keeps numbered records in the directory `data`, and of one that forwards to it.

SERVER needs a port after it, a handler in $HANDLER, and $TOKEN. A request for /cgi-bin/TOKEN?7 stores the record 7.
Each answer lists all records, and then the word "end".
"""

# The script's name has a secret and the instance's number, so only the right instance with the right secret answers.
SERVER = """mkdir -p www/cgi-bin && echo up >www/index.html && script=www/cgi-bin/$TOKEN$PADDOCK_INSTANCE &&
printf '#!/bin/sh -e\\n%s\\n' "$HANDLER" >$script && chmod +x $script &&
DATA=$PWD/data exec busybox httpd -f -h www -p """
WRITE_RECORD = """[ -z "$QUERY_STRING" ] || echo | busybox dd of="$DATA/$QUERY_STRING" conv=fsync 2>/dev/null"""
HEADER = "printf 'Content-Type: text/plain\\r\\n\\r\\n'"
KEEP_RECORD = f'{WRITE_RECORD}\n{HEADER}; ls "$DATA"; echo end'
ASK_DATABASE = f'{HEADER}; wget -qO- "db:8080/cgi-bin/$TOKEN?$QUERY_STRING"'
