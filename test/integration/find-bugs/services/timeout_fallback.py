# After a timeout, the payment is taken to have failed, and is tried as a new one.

import os
from urllib.request import ProxyHandler, Request, build_opener

import psycopg
from confluent_kafka import Consumer

fixed = bool(os.environ.get("FIXED"))
db = psycopg.connect(os.environ["DATABASE_URL"])
http = build_opener(ProxyHandler({}))
consumer = Consumer({
    "bootstrap.servers": os.environ["KAFKA_BROKERS"],
    "group.id": "billing",
    "group.protocol": "consumer",
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
})


def pay(order, key):
    url = f"{os.environ['PAYMENTS_URL']}/charges/{order}"
    http.open(Request(url, b"{}", {"idempotency-key": key}), timeout=2).close()


consumer.subscribe(["orders"])
while True:
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    order = message.value().decode()
    try:
        pay(order, order)
    except TimeoutError:
        pay(order, order if fixed else f"{order}-retry")
    db.execute("INSERT INTO handled VALUES (%s) ON CONFLICT DO NOTHING", (order,))
    db.commit()
    consumer.commit(message, asynchronous=False)
