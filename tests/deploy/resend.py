# SPDX-License-Identifier: Apache-2.0
"""resend.py KAFKA_TOOL [ARGUMENT OF UNITTEST]...: deploy/resend_dead_letters.py on a broker."""
import subprocess
import sys
import time
import unittest
from contextlib import closing
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from sessions.connectors import Broker

SCRIPT = Path(__file__).resolve().parents[2] / "deploy/resend_dead_letters.py"


class ResendTest(unittest.TestCase):
    broker: Broker

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.letters = self.topic + ".dead-letters"
        for name in (self.topic, self.letters):
            self.broker.run("make", name, 2)
        self.settings = {"bootstrap.servers": self.broker.address, "log_level": 0}
        self.admin = AdminClient(self.settings)
        self.sink = Producer({**self.settings, "transactional.id": self.topic})
        self.sink.init_transactions(60)

    def reject(self, values, into=0, commits=True, **changed_headers):
        """Writes dead letters as a kafka_sink does, by default for the input's partition 0."""
        self.sink.begin_transaction()
        for offset, value in enumerate(values):
            headers = {"reason": "bad", "partition": "0", "offset": str(offset),
                       "place": f"{self.topic}/0", "detail": "", "size": str(len(value)),
                       "headers": "0", **changed_headers}
            self.sink.produce(self.letters, value, "partition-0", into, headers=headers)
            if offset % 10_000 == 0:
                self.sink.flush()
        self.sink.flush()
        if commits:
            self.sink.commit_transaction(60)
        else:
            self.sink.abort_transaction(60)
        self.read(self.letters, into)  # waits for the transaction's marker

    def command(self, *flags):
        return [sys.executable, SCRIPT, self.broker.address, self.letters, self.topic, *flags]

    def resend(self, *flags, fails=False):
        done = subprocess.run(self.command(*flags), capture_output=True, text=True, timeout=300)
        self.assertEqual(done.returncode != 0, fails, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def read(self, topic, partition):
        """All committed records. Fails if a transaction stays open."""
        settings = {**self.settings, "group.id": "test", "enable.auto.commit": False,
                    "fetch.wait.max.ms": 10}
        where = TopicPartition(topic, partition, 0)
        with closing(Consumer({**settings, "isolation.level": "read_uncommitted"})) as probe:
            end = probe.get_watermark_offsets(where, 60)[1]
        with closing(Consumer({**settings, "enable.partition.eof": True})) as consumer:
            consumer.assign([where])
            records = []
            while True:
                record = consumer.poll(20)  # well below the timeout of a transaction
                self.assertIsNotNone(record, "a transaction is open")
                if not record.error():
                    records.append(record)
                    continue
                self.assertEqual(record.error().code(), KafkaError._PARTITION_EOF)
                if record.offset() >= end:
                    return records

    def values(self):
        return [each.value() for each in self.read(self.topic, 0)]

    def limit_message_size(self, size):
        entry = ConfigEntry("max.message.bytes", str(size),
                            incremental_operation=AlterConfigOpType.SET)
        change = ConfigResource("topic", self.topic, incremental_configs=[entry])
        self.admin.incremental_alter_configs([change])[change].result()

        def limit():
            return self.admin.describe_configs([change])[change].result()["max.message.bytes"]

        while int(limit().value) != size:
            time.sleep(0.1)

    def test_a_record_returns_whole_to_its_partition(self):
        details = {"key": "anna", "timestamp": "5000", "headers": "1", "header.trace": "7"}
        self.reject([b"whole"], partition="1", place=f"{self.topic}/1", **details)
        self.reject([b""])
        self.assertIn("sent 2\n", self.resend("--first-run"))

        [record] = self.read(self.topic, 1)
        self.assertEqual((record.value(), record.key(), record.timestamp()[1], record.headers()),
                         (b"whole", b"anna", 5000, [("trace", b"7")]))
        [record] = self.read(self.topic, 0)
        self.assertEqual((record.value(), record.key()), (b"", None))

    def test_only_whole_committed_records_of_the_topic_are_sent(self):
        self.reject([b"aborted"], commits=False)
        self.reject([b"of another topic"], place="other/0")
        self.reject([b""], reason="lost")
        self.reject([b"truncated"], size="600000")
        self.reject([b"without its header"], headers="1")
        self.assertEqual(self.resend("--first-run").count("incomplete: partition 0 offset 0"), 2)
        self.assertEqual(self.values(), [])

    def test_a_letter_from_the_future_is_listed_and_not_sent(self):
        # With time_of, its timestamp says nothing about its event time.
        self.reject([b"local time"] * 2, reason="future", timestamp="5000")
        self.reject([b"malformed"])
        output = self.resend("--first-run")
        self.assertEqual(self.values(), [b"malformed"])
        self.assertIn("in the future: partition 0 offset 1\n", output)

    def test_a_second_run_sends_only_newer_letters(self):
        self.assertIn("sent 0\n", self.resend("--first-run"))
        self.reject([b"a", b"b"])
        self.assertIn("sent 2\n", self.resend())
        self.assertIn("sent 0\n", self.resend())
        self.reject([b"c"])
        self.broker.run("grow", self.letters, 3)
        self.sink.list_topics(self.letters, 60)
        self.reject([b"d"], into=2)
        self.assertIn("sent 2\n", self.resend())
        self.assertCountEqual(self.values(), [b"a", b"b", b"c", b"d"])

    def test_without_offsets_only_a_first_run_sends(self):
        self.reject([b"a"])
        self.assertIn("pass --first-run", self.resend(fails=True))
        self.resend("--first-run")
        self.assertIn("leave out --first-run", self.resend("--first-run", fails=True))

        group = f"resend.{self.letters}.{self.topic}"
        self.admin.delete_consumer_groups([group])[group].result()  # as their expiry does
        self.assertIn("have expired", self.resend(fails=True))
        self.assertEqual(self.values(), [b"a"])

    def test_more_letters_than_a_producer_queues_are_sent_and_none_that_come_meanwhile(self):
        values = [b"%d" % each for each in range(100_001)]
        self.reject(values)
        with subprocess.Popen(self.command("--first-run")) as run:
            while not self.values() and run.poll() is None:
                time.sleep(0.1)
            self.reject([b"rejected again"])
        self.assertEqual(run.returncode, 0)
        self.assertTrue(self.values() == values)

    def test_an_error_leaves_no_transaction_open_and_the_next_run_continues(self):
        values = [b"%d" % each for each in range(1500)]
        self.reject(values)
        # In another partition, or the broker would refuse the small records along with it.
        self.reject([b"x" * 200_000], partition="1", place=f"{self.topic}/1")
        self.limit_message_size(100_000)
        output = self.resend("--first-run", fails=True)
        self.assertEqual(self.values(), values[:1000])
        self.assertIn("sent 1000\n", output)

        self.limit_message_size(1_000_000)
        self.resend()
        self.assertEqual(self.values(), values)
        self.assertEqual(len(self.read(self.topic, 1)), 1)

    def test_a_missing_topic_of_letters_is_an_error(self):
        self.letters = "misspelled"
        self.assertIn("UNKNOWN_TOPIC", self.resend("--first-run", fails=True))


if __name__ == "__main__":
    with closing(Broker(sys.argv.pop(1))) as ResendTest.broker:
        unittest.main()
