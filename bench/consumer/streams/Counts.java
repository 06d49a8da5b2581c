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
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;

/** Kafka Streams' side of ../job.hpp: a count and a sum for each key. See ../format.hpp. */
public final class Counts implements Processor<Bytes, byte[], Bytes, byte[]> {
    private static final int RECORDS_PER_ROW = 10;
    private static final String STORE = "totals";
    private static final AtomicLong HANDLED = new AtomicLong();

    private final boolean changesKeys;
    private ProcessorContext<Bytes, byte[]> context;
    private KeyValueStore<Bytes, byte[]> totals;

    private Counts(boolean changesKeys) {
        this.changesKeys = changesKeys;
    }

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
            Bytes key =
                    changesKeys ? Bytes.wrap(Arrays.copyOf(row.array(), Long.BYTES)) : record.key();
            context.forward(new Record<>(key, row.array(), record.timestamp()));
        }
        HANDLED.setRelease(HANDLED.getPlain() + 1);
    }

    /**
     * Answers each line of the input with a status. The line "stop" ends the job, and "start"
     * begins one. It is followed by BROKER INPUT JOB memory|rocksdb key|serial INTERVAL_MS FOLDER
     * PARTITIONS and settings as NAME=VALUE, with a tab before each.
     */
    public static void main(String[] unused) throws IOException {
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        KafkaStreams streams = null;
        int partitions = 0;
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            if (line.startsWith("start\t")) {
                String[] arguments = line.substring("start\t".length()).split("\t");
                streams = start(arguments, List.of(arguments).subList(8, arguments.length));
                partitions = Integer.parseInt(arguments[7]);
            } else if (line.equals("stop")) {
                streams.close();
                streams = null;
                HANDLED.set(0);
            }
            boolean hasHalf = streams != null && 2 * runningTasks(streams) == partitions;
            System.out.println(
                    ProcessHandle.current().pid() + " " + HANDLED.get() + (hasHalf ? " 1" : " 0"));
        }
    }

    static KafkaStreams start(String[] arguments, List<String> overrides) {
        int interval = Integer.parseInt(arguments[5]);
        Properties settings = settings(arguments[0], arguments[2], arguments[6], interval);
        for (String each : overrides) {
            String[] parts = each.split("=", 2);
            settings.put(parts[0], parts[1]);
        }
        KeyValueBytesStoreSupplier store =
                arguments[3].equals("rocksdb")
                        ? Stores.persistentKeyValueStore(STORE)
                        : Stores.inMemoryKeyValueStore(STORE);
        Topology topology =
                topology(
                        arguments[1], arguments[2] + "-rows", store, arguments[4].equals("serial"));
        KafkaStreams streams = new KafkaStreams(topology, settings);
        streams.start();
        return streams;
    }

    private static Topology topology(
            String input, String output, KeyValueBytesStoreSupplier store, boolean changesKeys) {
        var keys = Serdes.Bytes();
        var values = Serdes.ByteArray();
        return new Topology()
                .addSource("records", keys.deserializer(), values.deserializer(), input)
                .addProcessor("counts", () -> new Counts(changesKeys), "records")
                .addStateStore(
                        Stores.keyValueStoreBuilder(store, keys, values).withCachingEnabled(),
                        "counts")
                .addSink("rows", output, keys.serializer(), values.serializer(), "counts");
    }

    private static Properties settings(String broker, String job, String folder, int interval) {
        Properties made = new Properties();
        made.put("bootstrap.servers", broker);
        made.put("application.id", job);
        made.put("state.dir", folder);
        made.put("processing.guarantee", "exactly_once_v2");
        made.put("commit.interval.ms", Integer.toString(interval));
        made.put("fetch.min.bytes", "262144");
        made.put("fetch.max.wait.ms", Integer.toString(interval / 20));
        // Otherwise the second worker may wait ten minutes for its tasks.
        made.put("acceptable.recovery.lag", Long.toString(Long.MAX_VALUE));
        made.put("heartbeat.interval.ms", "500");
        made.put("batch.size", "65536");
        // What eight partitions get by default, so that more need no larger heap for it.
        made.put("fetch.max.bytes", "8388608");
        return made;
    }

    static int runningTasks(KafkaStreams streams) {
        int tasks = 0;
        for (var thread : streams.metadataForLocalThreads()) {
            tasks += thread.activeTasks().size();
        }
        return streams.state() == KafkaStreams.State.RUNNING ? tasks : 0;
    }
}
