// SPDX-License-Identifier: Apache-2.0
import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.PrimitiveArrayTypeInfo;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;
import org.apache.flink.streaming.api.functions.source.legacy.SourceFunction;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;

/** The keys and changes of ../workload.hpp in a MiniCluster, which ../flink.hpp commands. */
@SuppressWarnings("deprecation") // SourceFunction is the shortest source that a queue can feed
public final class Changes {
    private static final int TASKS = 5;
    private static final int VALUE_BYTES = 48;

    /** Ids of keys to change, and the complements of those to put. */
    private static final BlockingQueue<long[]> INPUT = new LinkedBlockingQueue<>();

    private static final AtomicLong PENDING = new AtomicLong();

    private Changes() {}

    /**
     * Takes "incremental" or "changelog", the folder for checkpoints and the number of keys. It
     * answers "fill FIRST COUNT" and "change EPOCH COUNT" with the number of updates, and
     * "checkpoint" with its nanoseconds.
     */
    public static void main(String[] arguments) throws Exception {
        Configuration settings = settings("changelog".equals(arguments[0]), arguments[1]);
        int keys = Integer.parseInt(arguments[2]);
        var cluster =
                new MiniCluster(
                        new MiniClusterConfiguration.Builder()
                                .setConfiguration(settings)
                                .setCommonBindAddress("127.0.0.1")
                                .setNumSlotsPerTaskManager(TASKS)
                                .build());
        cluster.start();
        JobID job = submit(cluster, settings, keys);
        var commands = new Scanner(System.in, StandardCharsets.UTF_8);
        while (commands.hasNext()) {
            String command = commands.next();
            if ("checkpoint".equals(command)) {
                long began = System.nanoTime();
                cluster.triggerCheckpoint(job).get();
                System.out.println(System.nanoTime() - began);
                continue;
            }
            long first = commands.nextLong();
            int count = commands.nextInt();
            long[] ids =
                    "fill".equals(command)
                            ? LongStream.range(first, first + count).map(id -> ~id).toArray()
                            : draw(first, count, keys);
            process(ids);
            System.out.println(ids.length);
        }
        cluster.close();
    }

    private static Configuration settings(boolean hasChangelog, String folder) {
        return Configuration.fromMap(
                Map.ofEntries(
                        Map.entry("rest.bind-address", "127.0.0.1"),
                        Map.entry("rest.bind-port", "0"),
                        Map.entry("security.delegation.tokens.enabled", "false"),
                        Map.entry("restart-strategy.type", "none"),
                        Map.entry("parallelism.default", Integer.toString(TASKS)),
                        Map.entry("pipeline.max-parallelism", "128"),
                        // For each task what rocksdb_state has by default.
                        Map.entry("taskmanager.memory.managed.size", 256 * TASKS + "m"),
                        Map.entry("state.backend.type", "rocksdb"),
                        Map.entry("execution.checkpointing.incremental", "true"),
                        Map.entry("execution.checkpointing.interval", "100h"),
                        Map.entry("execution.checkpointing.dir", "file://" + folder),
                        Map.entry("state.changelog.enabled", Boolean.toString(hasChangelog)),
                        Map.entry("state.changelog.storage", "filesystem"),
                        Map.entry("state.changelog.dstl.dfs.base-path", "file://" + folder),
                        // It comes each ten minutes, so a short run would catch it by chance.
                        Map.entry("state.changelog.periodic-materialize.enabled", "false")));
    }

    private static JobID submit(MiniCluster cluster, Configuration settings, int keys)
            throws Exception {
        var job = new StreamExecutionEnvironment(settings);
        job.addSource(new Input(), Types.LONG)
                .keyBy(id -> keyOf(id < 0 ? ~id : id, keys), Types.TUPLE(Types.LONG, Types.LONG))
                .map(new Update())
                .sinkTo(new DiscardingSink<>());
        return cluster.submitJob(job.getStreamGraph().getJobGraph()).get().getJobID();
    }

    private static void process(long[] ids) throws InterruptedException {
        PENDING.set(ids.length);
        INPUT.put(ids);
        while (PENDING.get() != 0) {
            Thread.sleep(10);
        }
    }

    private static long scramble(long seed) {
        long x = seed + 0x9e3779b97f4a7c15L;
        x = (x ^ x >>> 30) * 0xbf58476d1ce4e5b9L;
        x = (x ^ x >>> 27) * 0x94d049bb133111ebL;
        return x ^ x >>> 31;
    }

    private static Tuple2<Long, Long> keyOf(long id, int keys) {
        long gap = Long.divideUnsigned(-1, keys);
        long low = scramble(id);
        return Tuple2.of(id * gap + Long.remainderUnsigned(scramble(~low), gap), low);
    }

    private static byte[] valueOf(long id) {
        ByteBuffer value = ByteBuffer.allocate(VALUE_BYTES);
        long word = scramble(id);
        while (value.hasRemaining()) {
            word = scramble(word);
            value.putLong(word);
        }
        return value.array();
    }

    private static long[] draw(long epoch, int count, int keys) {
        LongStream.Builder ids = LongStream.builder();
        var drawn = new BitSet(keys);
        int distinct = 0;
        for (long index = 0; distinct < count; index++) {
            int id = (int) Long.remainderUnsigned(scramble(epoch << 32 | index), keys);
            ids.add(id);
            distinct += drawn.get(id) ? 0 : 1;
            drawn.set(id);
        }
        return ids.build().toArray();
    }

    private static final class Input implements SourceFunction<Long> {
        @Override
        public void run(SourceContext<Long> output) throws InterruptedException {
            while (true) {
                long[] ids = INPUT.take();
                synchronized (output.getCheckpointLock()) {
                    for (long id : ids) {
                        output.collect(id);
                    }
                }
            }
        }

        @Override
        public void cancel() {}
    }

    private static final class Update extends RichMapFunction<Long, Long> {
        private transient ValueState<byte[]> state;

        @Override
        public void open(OpenContext context) {
            var type = PrimitiveArrayTypeInfo.BYTE_PRIMITIVE_ARRAY_TYPE_INFO;
            state = getRuntimeContext().getState(new ValueStateDescriptor<>("values", type));
        }

        @Override
        public Long map(Long id) throws IOException {
            if (id < 0) {
                state.update(valueOf(~id));
            } else {
                ByteBuffer value = ByteBuffer.wrap(state.value());
                state.update(value.putLong(0, value.getLong(0) + 1).array());
            }
            PENDING.decrementAndGet();
            return id;
        }
    }
}
