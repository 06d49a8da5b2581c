// SPDX-License-Identifier: Apache-2.0
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.errors.StreamsException;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Counts with a standby replica, as a pod of ../../deployment/deployment.hpp. */
public final class Pod {
    private static final long ACCEPTABLE_LAG = 10_000;

    /** ../README.md gives the reason for each. */
    private static final List<String> SETTINGS =
            List.of(
                    "num.standby.replicas=1",
                    "session.timeout.ms=6000",
                    "heartbeat.interval.ms=100",
                    "main.consumer.internal.leave.group.on.close=true",
                    "probing.rebalance.interval.ms=60000",
                    "max.warmup.replicas=32",
                    "acceptable.recovery.lag=" + ACCEPTABLE_LAG);

    private final KafkaStreams streams;
    private volatile boolean isCaughtUp;

    private Pod(KafkaStreams streams) {
        this.streams = streams;
    }

    /** Takes BROKER INPUT JOB memory|rocksdb key|serial INTERVAL_MS FOLDER TRANSACTION_MS. */
    public static void main(String[] arguments) throws IOException {
        List<String> settings = new ArrayList<>(SETTINGS);
        settings.add("transaction.timeout.ms=" + arguments[7]);
        Pod pod = new Pod(Counts.start(arguments, settings));
        Runtime.getRuntime().addShutdownHook(new Thread(pod::stop));
        Executors.newSingleThreadScheduledExecutor()
                .scheduleWithFixedDelay(pod::checkLag, 1, 1, TimeUnit.SECONDS);
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        while (lines.readLine() != null) {
            pod.printStatus();
        }
    }

    private void stop() {
        streams.close();
        Runtime.getRuntime().halt(0); // in place of the status that SIGTERM gives
    }

    private void checkLag() {
        try {
            var stores = streams.allLocalStorePartitionLags().values();
            var lags = stores.stream().flatMap(partitions -> partitions.values().stream());
            isCaughtUp =
                    !stores.isEmpty() && lags.allMatch(lag -> lag.offsetLag() <= ACCEPTABLE_LAG);
        } catch (StreamsException | IllegalStateException | ConcurrentModificationException e) {
            isCaughtUp = false; // its tasks are changing
        }
    }

    /** As ../../deployment/pod_status.hpp reads it. */
    private void printStatus() {
        if (streams.state() == KafkaStreams.State.ERROR) {
            System.err.println("error: Kafka Streams has failed");
        }
        int standbyTasks = 0;
        for (var thread : streams.metadataForLocalThreads()) {
            standbyTasks += thread.standbyTasks().size();
        }
        boolean isReady = isCaughtUp && streams.state() == KafkaStreams.State.RUNNING;
        System.out.printf(
                "%d 0 %d %d %d 0%n",
                isReady ? 1 : 0, isCaughtUp ? 1 : 0, Counts.runningTasks(streams), standbyTasks);
    }
}
