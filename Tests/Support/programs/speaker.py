"""A node that logs what it finds in the file `say`: through `logging`, or with `plain` as argument through `print`."""

import logging
import os
import sys
import time

logging.basicConfig(format="%(asctime)s %(levelname)s %(message)s", level=logging.INFO)
while True:
    if os.path.exists("say"):
        with open("say") as file:
            text = file.read()
        os.unlink("say")
        print(text, flush=True) if "plain" in sys.argv else logging.info(text)
    time.sleep(0.005)
