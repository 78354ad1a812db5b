"""Prints what differs between two runs on an ordinary machine."""

import os
import threading
import time

order = []


def sleep_often(number):
    for i in range(200):
        time.sleep((i * number % 7) * 1e-5)
        order.append(str(number))


threads = [threading.Thread(target=sleep_often, args=(number,)) for number in range(4)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print(set("deterministic"), {object() for _ in range(4)}, os.urandom(8).hex(), time.time_ns(), "".join(order))
