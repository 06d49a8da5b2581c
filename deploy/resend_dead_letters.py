#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sends a consumer's dead letters from a Kafka sink back to the partitions that they came from.

It cannot detect these two dangers:

1. Every reader of the topic gets the records again. Use it only for a topic that no other program
   reads. Never use it for a table, where an old row would replace the newer one of its key.
2. After a rollback or `seek --backwards`, the job reads the rejected records again, but their
   letters stay in the sink. Resending those counts the records twice. Move the consumer group
   resend.LETTERS.TOPIC past them, as the runbook describes.

For the sink `counter` and the topic `clicks`:

    resend_dead_letters.py kafka-1:9092 counter.dead-letters clicks --first-run

Each transaction also commits how far the dead letters were read, as the offsets of that group. So a
second run sends only newer ones, even after an error. A letter is listed, and not sent, if it lacks
a part of its record, or if its time was too far in the future.

Needs `pip install confluent-kafka`.
See docs/checkpointer/consumer-runbook.md#resending-dead-letters.
"""

import argparse
import signal
import sys
from collections.abc import Iterator

from confluent_kafka import (  # type: ignore[import-not-found]
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)

TIMEOUT_SECONDS = 30
RECORD_HEADER = "header."  # the prefix of the original record's headers among a letter's
# A batch must fit the producer's queue, and the input's readers wait for its transaction.
BATCH_LETTERS = 1000
BATCH_BYTES = 10_000_000

NO_OFFSETS = """The consumer group {group} has no offsets.
If these dead letters were never resent, and the job was never moved back, pass --first-run.
Otherwise the offsets have expired, or were not set. Set them to the TIME at which the last run
began, or to that of the last rollback or `seek --backwards` if that was later:
  kafka-consumer-groups.sh --bootstrap-server {brokers} --group {group} --topic {letters} \\
    --reset-offsets --to-datetime TIME --execute"""


def resend(producer: Producer, topic: str, letter: Message) -> bool:
    """Sends the record of one dead letter, if it is of this topic and safe. Returns whether."""
    value, headers = letter.value() or b"", letter.headers()
    about = dict(headers)
    partition = int(about["partition"])
    if about["place"] != f"{topic}/{partition}".encode():
        return False
    if about["reason"] == b"lost":  # it stands for a range of removed records
        return False
    if about["reason"] == b"future":  # two in a row could move the watermark far ahead
        print("in the future: partition", partition, "offset", int(about["offset"]))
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


class Resender:
    """Resends the letters that exist at its start. Later ones may be of records that it sent."""

    def __init__(self, brokers: str, letters: str, topic: str) -> None:
        self.letters = letters
        self.topic = topic
        self.group = f"resend.{letters}.{topic}"
        self.sent = 0

        self.producer = Producer({"bootstrap.servers": brokers, "transactional.id": self.group})
        self.producer.init_transactions(TIMEOUT_SECONDS)  # fences an earlier run
        self.consumer = Consumer(
            {
                "bootstrap.servers": brokers,
                "group.id": self.group,
                "enable.auto.commit": False,
                "auto.offset.reset": "error",
                "enable.partition.eof": True,
                "check.crcs": True,
            }
        )

        metadata = self.consumer.list_topics(letters, TIMEOUT_SECONDS).topics[letters]
        if metadata.error:
            raise KafkaException(metadata.error)
        partitions = [TopicPartition(letters, each) for each in metadata.partitions]
        self.has_run_before = False
        self.offsets: dict[int, int] = {}
        self.ends: dict[int, int] = {}
        for stored in self.consumer.committed(partitions, TIMEOUT_SECONDS):
            if stored.error:
                raise KafkaException(stored.error)
            first, end = self.consumer.get_watermark_offsets(stored, TIMEOUT_SECONDS)
            self.has_run_before |= stored.offset >= 0
            self.offsets[stored.partition] = max(stored.offset, first)
            self.ends[stored.partition] = end

    def run(self) -> None:
        self.commit([])  # renews the offsets, even if there is nothing to send
        for partition, end in self.ends.items():
            if self.offsets[partition] >= end:
                continue
            for batch, next_offset in self.read_batches(partition, end):
                self.offsets[partition] = next_offset
                self.commit(batch)

    def read_batches(self, partition: int, end: int) -> Iterator[tuple[list[Message], int]]:
        """Yields each batch with the offset that follows it."""
        self.consumer.assign([TopicPartition(self.letters, partition, self.offsets[partition])])
        batch: list[Message] = []
        size = 0
        while True:
            letter = self.consumer.poll(TIMEOUT_SECONDS)
            if letter is None:
                raise TimeoutError(f"cannot read partition {partition} of {self.letters}")
            if letter.error() and letter.error().code() != KafkaError._PARTITION_EOF:
                raise KafkaException(letter.error())
            if letter.error() or letter.offset() >= end:
                yield batch, min(letter.offset(), end)
                return

            batch.append(letter)
            size += len(letter)
            if len(batch) == BATCH_LETTERS or size >= BATCH_BYTES:
                yield batch, letter.offset() + 1
                batch, size = [], 0

    def commit(self, batch: list[Message]) -> None:
        # All partitions, so that their offsets expire together. One without an offset is then new.
        offsets = [TopicPartition(self.letters, *each) for each in self.offsets.items()]
        self.producer.begin_transaction()
        try:
            sent = sum(resend(self.producer, self.topic, letter) for letter in batch)
            self.producer.send_offsets_to_transaction(
                offsets, self.consumer.consumer_group_metadata()
            )
            self.producer.commit_transaction()
        except BaseException:
            self.producer.abort_transaction(TIMEOUT_SECONDS)
            raise
        self.sent += sent


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("brokers", help="such as kafka-1:9092")
    parser.add_argument("letters", help="the sink's topic of dead letters, NAME.dead-letters")
    parser.add_argument("topic", help="the input topic; the program must read it under this name")
    parser.add_argument(
        "--first-run",
        action="store_true",
        help="no letter of this topic was ever resent, and the job was never moved back",
    )
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that it aborts too

    resender = Resender(arguments.brokers, arguments.letters, arguments.topic)
    if not resender.has_run_before and not arguments.first_run:
        sys.exit(NO_OFFSETS.format(group=resender.group, **vars(arguments)))
    # A command that always had the flag would send everything again once the offsets expire.
    if resender.has_run_before and arguments.first_run:
        sys.exit("There was an earlier run. To continue after it, leave out --first-run.")
    try:
        resender.run()
    finally:
        print("sent", resender.sent)


if __name__ == "__main__":
    main()
