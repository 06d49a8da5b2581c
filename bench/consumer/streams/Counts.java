// SPDX-License-Identifier: Apache-2.0
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;

/** Kafka Streams' side of ../job.hpp: a count and a sum for each key. See ../format.hpp. */
public final class Counts implements Processor<Bytes, byte[], Bytes, byte[]> {
    private static final int RECORDS_PER_ROW = 10;
    private static final String STORE = "totals";
    private static final AtomicLong HANDLED = new AtomicLong();

    private ProcessorContext<Bytes, byte[]> context;
    private KeyValueStore<Bytes, byte[]> totals;

    @Override
    public void init(ProcessorContext<Bytes, byte[]> given) {
        context = given;
        totals = given.getStateStore(STORE);
    }

    @Override
    public void process(Record<Bytes, byte[]> record) {
        ByteBuffer value = ByteBuffer.wrap(record.value());
        long serial = value.getLong();
        long count = 1;
        long sum = value.getLong();
        byte[] stored = totals.get(record.key());
        if (stored != null) {
            ByteBuffer before = ByteBuffer.wrap(stored);
            count += before.getLong();
            sum += before.getLong();
        }
        totals.put(record.key(), ByteBuffer.allocate(16).putLong(count).putLong(sum).array());
        if (serial % RECORDS_PER_ROW == 0) {
            ByteBuffer row = ByteBuffer.allocate(24).putLong(serial).putLong(count).putLong(sum);
            context.forward(record.withValue(row.array()));
        }
        HANDLED.setRelease(HANDLED.getPlain() + 1);
    }

    /** Takes BROKER INPUT JOB memory|rocksdb FOLDER PARTITIONS, and settings as NAME=VALUE. */
    public static void main(String[] arguments) throws IOException {
        Properties settings = settings(arguments[0], arguments[2], arguments[4]);
        for (int at = 6; at < arguments.length; ++at) {
            String[] parts = arguments[at].split("=", 2);
            settings.put(parts[0], parts[1]);
        }
        KeyValueBytesStoreSupplier store =
                arguments[3].equals("rocksdb")
                        ? Stores.persistentKeyValueStore(STORE)
                        : Stores.inMemoryKeyValueStore(STORE);
        KafkaStreams streams =
                new KafkaStreams(topology(arguments[1], arguments[2] + "-rows", store), settings);
        streams.start();
        answerDriver(streams, Integer.parseInt(arguments[5]));
    }

    private static Topology topology(
            String input, String output, KeyValueBytesStoreSupplier store) {
        var keys = Serdes.Bytes();
        var values = Serdes.ByteArray();
        return new Topology()
                .addSource("records", keys.deserializer(), values.deserializer(), input)
                .addProcessor("counts", Counts::new, "records")
                .addStateStore(
                        Stores.keyValueStoreBuilder(store, keys, values).withCachingEnabled(),
                        "counts")
                .addSink("rows", output, keys.serializer(), values.serializer(), "counts");
    }

    private static Properties settings(String broker, String job, String folder) {
        Properties made = new Properties();
        made.put("bootstrap.servers", broker);
        made.put("application.id", job);
        made.put("state.dir", folder);
        made.put("processing.guarantee", "exactly_once_v2");
        made.put("commit.interval.ms", "1000");
        // Otherwise the second worker may wait ten minutes for its tasks.
        made.put("acceptable.recovery.lag", Long.toString(Long.MAX_VALUE));
        made.put("heartbeat.interval.ms", "500");
        made.put("batch.size", "65536");
        // What eight partitions get by default, so that more need no larger heap for it.
        made.put("fetch.max.bytes", "8388608");
        return made;
    }

    private static void answerDriver(KafkaStreams streams, int partitions) throws IOException {
        var questions =
                new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        while (questions.readLine() != null) {
            int tasks = 0;
            for (var thread : streams.metadataForLocalThreads()) {
                tasks += thread.activeTasks().size();
            }
            boolean hasHalf =
                    streams.state() == KafkaStreams.State.RUNNING && 2 * tasks == partitions;
            System.out.println(
                    ProcessHandle.current().pid() + " " + HANDLED.get() + (hasHalf ? " 1" : " 0"));
        }
    }
}
