# By default, librdkafka commits in the background whatever poll() has returned.

import os

import psycopg
from confluent_kafka import Consumer

fixed = bool(os.environ.get("FIXED"))
db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
consumer = Consumer({
    "bootstrap.servers": os.environ["KAFKA_BROKERS"],
    "group.id": "billing",
    "auto.offset.reset": "earliest",
    "enable.auto.offset.store": not fixed,
})
consumer.subscribe(["orders"])
while True:
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    order = message.value().decode()
    db.execute("INSERT INTO charges (id, key) VALUES (%s, %s) ON CONFLICT DO NOTHING", (order, order))
    if fixed:
        consumer.store_offsets(message)
