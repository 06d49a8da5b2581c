// SPDX-License-Identifier: Apache-2.0
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.GlobalConfiguration;
import org.apache.flink.configuration.RestOptions;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;

/** Counts by key behind a shuffle, and prints its restores and commits for ../journal.hpp. */
public final class Recovery {
    private Recovery() {}

    /** Takes the folder of config.yaml, and submits the job once five TaskManagers are there. */
    public static void main(String[] arguments) throws Exception {
        Configuration settings = GlobalConfiguration.loadConfiguration(arguments[0]);
        int port = settings.get(RestOptions.PORT);
        while (!overview(port).contains("\"taskmanagers\":5")) {
            Thread.sleep(200);
        }
        var job = StreamExecutionEnvironment.createRemoteEnvironment("127.0.0.1", port, settings);
        var numbers =
                new DataGeneratorSource<>(
                        n -> n, 1_000_000_000, RateLimiterStrategy.perSecond(1000), Types.LONG);
        job.fromSource(numbers, WatermarkStrategy.noWatermarks(), "numbers")
                .keyBy(n -> n % 1000, Types.LONG)
                .map(new Count())
                .sinkTo(new DiscardingSink<>());
        job.executeAsync();
    }

    private static String overview(int port) {
        try (var in = URI.create("http://127.0.0.1:" + port + "/overview").toURL().openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException notUpYet) {
            return "";
        }
    }

    private static final class Count extends RichMapFunction<Long, Long>
            implements CheckpointedFunction, CheckpointListener {
        private transient ValueState<Long> count;

        @Override
        public void initializeState(FunctionInitializationContext context) {
            var descriptor = new ValueStateDescriptor<>("count", Types.LONG);
            count = context.getKeyedStateStore().getState(descriptor);
            print("restored", context.getRestoredCheckpointId().orElse(0));
        }

        @Override
        public Long map(Long number) throws IOException {
            count.update(count.value() == null ? 1 : count.value() + 1);
            return count.value();
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) {}

        @Override
        public void notifyCheckpointComplete(long checkpoint) {
            print("committed", checkpoint);
        }

        private void print(String what, long checkpoint) {
            long now = System.nanoTime();
            int attempt = getRuntimeContext().getTaskInfo().getAttemptNumber();
            System.err.print("@ %s %d %d 0 0 %d\n".formatted(what, attempt, checkpoint, now));
        }
    }
}
