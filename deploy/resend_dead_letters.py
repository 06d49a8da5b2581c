#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sends a consumer's dead letters from a Kafka sink back to the partitions that they came from.

All are sent in one transaction, which also stores how far the dead letters were read. So a second
run sends only newer ones. A letter that lacks a part of its record is listed, and not sent.

Needs `pip install confluent-kafka`. See docs/checkpointer/runbook.md#dead-letters.
"""

import argparse

from confluent_kafka import (  # type: ignore[import]
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)

TIMEOUT_SECONDS = 30
RECORD_HEADER = "header."  # the prefix of the original record's headers among a letter's


def resend(producer: Producer, topic: str, value: bytes, headers: list[tuple[str, bytes]]) -> bool:
    """Sends the record of one dead letter, if it is whole and of this topic. Returns whether."""
    about = dict(headers)
    partition = int(about["partition"])
    if about["place"] != f"{topic}/{partition}".encode():
        return False
    if about["reason"] == b"lost":  # it stands for a range of removed records
        return False

    record_headers = [
        (name.removeprefix(RECORD_HEADER), content)
        for name, content in headers
        if name.startswith(RECORD_HEADER)
    ]
    if int(about.get("headers", -1)) != len(record_headers) or int(about["size"]) != len(value):
        print("incomplete: partition", partition, "offset", int(about["offset"]))
        return False

    timestamp = int(about.get("timestamp", 0))  # 0 means now
    producer.produce(
        topic, value, about.get("key"), partition, headers=record_headers, timestamp=timestamp
    )
    return True


def resend_all(brokers: str, letters: str, topic: str) -> int:
    """Returns the number of records that it has sent."""
    name = f"resend.{letters}.{topic}"
    producer = Producer({"bootstrap.servers": brokers, "transactional.id": name})
    producer.init_transactions(TIMEOUT_SECONDS)
    consumer = Consumer(
        {
            "bootstrap.servers": brokers,
            "group.id": name,
            "enable.auto.commit": False,
            "auto.offset.reset": "earliest",
            "enable.partition.eof": True,
        }
    )

    producer.begin_transaction()
    sent = 0
    for partition in consumer.list_topics(letters, TIMEOUT_SECONDS).topics[letters].partitions:
        consumer.assign([TopicPartition(letters, partition)])
        while not (letter := consumer.poll()).error():
            if resend(producer, topic, letter.value(), letter.headers()):
                sent += 1
        if letter.error().code() != KafkaError._PARTITION_EOF:
            raise KafkaException(letter.error())
        end = TopicPartition(letters, partition, letter.offset())
        producer.send_offsets_to_transaction([end], consumer.consumer_group_metadata())
    producer.commit_transaction()
    return sent


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("brokers", help="such as kafka-1:9092")
    parser.add_argument("letters", help="the sink's topic of dead letters, NAME.dead-letters")
    parser.add_argument("topic", help="the input topic; the program must read it under this name")
    arguments = parser.parse_args()
    print("sent", resend_all(arguments.brokers, arguments.letters, arguments.topic))


if __name__ == "__main__":
    main()
