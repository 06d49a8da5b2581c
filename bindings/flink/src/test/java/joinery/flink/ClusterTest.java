// SPDX-License-Identifier: Apache-2.0
package joinery.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.connector.datagen.source.GeneratorFunction;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;

/** All that a job has ever emitted, merged outside of Flink, is the sequential result. */
@Timeout(180)
final class ClusterTest {
    private static final int PER_CHECKPOINT = 100;
    private static final int RECORDS = 1950; // it ends between two checkpoints
    private static final Map<String, Long> EXPECTED =
            Words.count(List.of(Words.lines("a", 0, RECORDS)));
    private static final Joinery EU = Words.JOB.site("eu");
    private static final String RESTORE = "execution.state-recovery.path";
    private static final String RESTARTS = "restart-strategy.type";
    private static final Semaphore GENERATED = new Semaphore(0);

    @TempDir private static Path folder;
    private static Cluster cluster;

    @BeforeAll
    static void start() throws Exception {
        cluster = new Cluster(folder);
    }

    @AfterAll
    static void stop() throws Exception {
        cluster.flink.close();
    }

    @BeforeEach
    void forget() {
        Outside.RECEIVED.clear();
        Outside.FAILURES.set(0);
        GENERATED.drainPermits();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void twoFailuresAndParallelism324(boolean keepIds) throws Exception {
        Joinery job = keepIds ? EU.keepIds() : EU;
        Outside.FAILURES.set(2);
        String checkpoint = null;
        for (int parallelism : List.of(3, 2)) {
            JobID failing =
                    submit(
                            job,
                            "a",
                            2 * parallelism,
                            cluster.environment(parallelism, RESTORE, checkpoint));
            assertContains("planned failure", cluster.failure(failing));
            checkpoint = cluster.lastCheckpoint(failing);
        }
        assertEquals(
                "",
                cluster.failure(submit(job, "a", 0, cluster.environment(4, RESTORE, checkpoint))));
        assertCounted(EXPECTED, keepIds ? 3 + 2 : 3 + 2 + 4);
    }

    @ParameterizedTest
    @ValueSource(strings = {"false", "true"})
    void restartsKeepTheirIds(String unaligned) throws Exception {
        Outside.FAILURES.set(2);
        var environment =
                cluster.environment(
                        3,
                        RESTARTS,
                        "fixed-delay",
                        "execution.checkpointing.unaligned.enabled",
                        unaligned);
        assertEquals("", cluster.failure(submit(EU, "a", 9, environment)));
        assertEquals(0, Outside.FAILURES.get());
        assertCounted(EXPECTED, 3);
    }

    @Test
    void failuresAfterTheLastTotals() throws Exception {
        Outside.FAILURES.set(2);
        var environment = cluster.environment(3, RESTARTS, "fixed-delay");
        assertEquals(
                "", cluster.failure(submit(EU.emitEvery(Duration.ofDays(1)), "a", 3, environment)));
        assertEquals(0, Outside.FAILURES.get());
        assertEquals(3, Outside.RECEIVED.stream().map(ByteBuffer::wrap).distinct().count());
        assertCounted(EXPECTED, 3);
    }

    @Test
    void savepoint() throws Exception {
        countThroughSavepointAndFailure();
        assertCounted(EXPECTED, 3);
    }

    @Test
    void aRestoreReportsASavepointThatDidNotStopItsJob() throws Exception {
        JobID first = startWithFirstRecords();
        String savepoint =
                cluster.flink
                        .triggerSavepoint(
                                first,
                                folder.toUri().toString(),
                                false,
                                SavepointFormatType.CANONICAL)
                        .get();
        cluster.flink.cancelJob(first).get();
        cluster.failure(first);
        JobID second = submit(EU, "a", 0, cluster.environment(2, RESTORE, savepoint));
        assertEquals("", cluster.failure(second));
        assertTrue(reportsRollback(second));
    }

    @Test
    void allOperatorsShareTheSlotsOfTheInput() {
        var environment = cluster.environment(4);
        var tea = environment.fromData("tea").slotSharingGroup("shop");
        var coffee = environment.fromData("coffee").slotSharingGroup("shop");
        EU.run(tea.union(coffee).map(String::trim).shuffle()).sinkTo(new Outside(0));
        assertEquals(1, environment.getStreamGraph().getJobGraph().getSlotSharingGroups().size());

        var other = environment.fromData("milk").slotSharingGroup("farm");
        EU.run(tea.union(other)).sinkTo(new Outside(0));
        for (var node : environment.getStreamGraph().getStreamNodes()) {
            if (node.getOperatorName().contains("joinery/")) {
                assertEquals("default", node.getSlotSharingGroup());
            }
        }
    }

    @Test
    void stopWithDrainEmitsAll() throws Exception {
        stopAfterFirstRecords(true);
        assertCounted(Words.count(List.of(Words.lines("a", 0, PER_CHECKPOINT))), 3);
    }

    @Test
    void twoJobsOfOneSiteFromOneSavepoint() throws Exception {
        String savepoint = stopAfterFirstRecords(false);
        JobID first = submit(EU, "a", 0, cluster.environment(2, RESTORE, savepoint));
        JobID second = submit(EU, "b", 0, cluster.environment(2, RESTORE, savepoint));
        assertEquals("", cluster.failure(first) + cluster.failure(second));
        assertFalse(reportsRollback(first));
        var inputs =
                List.of(Words.lines("a", 0, RECORDS), Words.lines("b", PER_CHECKPOINT, RECORDS));
        assertCounted(Words.count(inputs), 3 + 2 + 2);
    }

    @Test
    void mergesWithWorkers() throws Exception {
        List<String> us = Words.lines("a", 0, 700);
        List<String> shop = Words.lines("b", 0, 300);
        List<Process> workers = new ArrayList<>();
        List<byte[]> theirs = new ArrayList<>();
        try {
            startWorkers("us", us, 2, workers);
            startWorkers("shop", shop, 1, workers);
            countThroughSavepointAndFailure();
            theirs.addAll(Outside.RECEIVED);
            for (Process each : workers) {
                assertEquals(0, each.waitFor());
                theirs.add(each.getInputStream().readAllBytes());
            }
        } finally {
            workers.forEach(Process::destroyForcibly);
        }
        theirs.add(new byte[] {1, 2, 3});

        var environment = cluster.environment(2);
        Joinery job = Words.JOB;
        job.site("asia")
                .run(environment.fromData("tea"))
                .union(environment.fromData(theirs).filter(job::accepts))
                .keyBy(each -> 0)
                .reduce(job.merge())
                .sinkTo(new Outside(0));
        assertEquals("", cluster.failure(cluster.submit(environment)));
        byte[] last = Outside.RECEIVED.get(Outside.RECEIVED.size() - 1);
        var inputs = List.of(Words.lines("a", 0, RECORDS), us, shop, List.of("tea"));
        assertEquals(Words.count(inputs), Words.merged(List.of(last)).words());
    }

    @Test
    void badAndLargeRecords() throws Exception {
        String large = "x ".repeat(50_000);
        List<String> lines = List.of("tea", "half bad", large, "", "tea \u00e9\ud83c\udf75");
        var failing = cluster.environment(1);
        EU.run(failing.fromData(lines)).sinkTo(new Outside(0));
        assertContains(
                "words: bad record \"half bad\": no word",
                cluster.failure(cluster.submit(failing)));

        Outside.RECEIVED.clear();
        var skipping = cluster.environment(1);
        DataStream<byte[]> bytes =
                skipping.fromData(lines).map(line -> line.getBytes(StandardCharsets.UTF_8));
        EU.skipBad().run(bytes).sinkTo(new Outside(0));
        assertEquals("", cluster.failure(cluster.submit(skipping)));
        assertCounted(Map.of("tea", 2L, "x", 50_000L, "\u00e9\ud83c\udf75", 1L), 1);
    }

    /** Records come in step with checkpoints, and a replay gives them to other subtasks. */
    private static DataStream<String> lines(StreamExecutionEnvironment environment, String prefix) {
        GeneratorFunction<Long, String> line =
                number -> {
                    GENERATED.release();
                    return Words.line(prefix, number);
                };
        var source =
                new DataGeneratorSource<>(
                        line,
                        RECORDS,
                        RateLimiterStrategy.perCheckpoint(PER_CHECKPOINT),
                        Types.STRING);
        return environment
                .fromSource(source, WatermarkStrategy.noWatermarks(), "lines")
                .uid("lines")
                .setParallelism(1)
                .shuffle();
    }

    private static JobID submit(
            Joinery job, String prefix, int failAfter, StreamExecutionEnvironment environment)
            throws Exception {
        job.run(lines(environment, prefix))
                .sinkTo(new Outside(failAfter))
                .uid("out")
                .setParallelism(1);
        return cluster.submit(environment);
    }

    private static void countThroughSavepointAndFailure() throws Exception {
        String savepoint = stopAfterFirstRecords(false);
        Outside.FAILURES.set(1);
        var environment = cluster.environment(2, RESTORE, savepoint, RESTARTS, "fixed-delay");
        assertEquals("", cluster.failure(submit(EU.keepIds(), "a", 6, environment)));
        assertEquals(0, Outside.FAILURES.get());
    }

    /** Without a checkpoint the source stands still behind its first records. */
    private static JobID startWithFirstRecords() throws Exception {
        JobID job =
                submit(
                        EU,
                        "a",
                        0,
                        cluster.environment(3, "execution.checkpointing.interval", "365d"));
        GENERATED.acquire(PER_CHECKPOINT);
        cluster.awaitRunning(job);
        return job;
    }

    private static boolean reportsRollback(JobID job) throws Exception {
        return cluster.flink
                .requestJobResult(job)
                .get()
                .getAccumulatorResults()
                .containsKey("joinery.rollback");
    }

    private static String stopAfterFirstRecords(boolean drain) throws Exception {
        JobID job = startWithFirstRecords();
        String savepoint =
                cluster.flink
                        .stopWithSavepoint(
                                job,
                                folder.toUri().toString(),
                                drain,
                                SavepointFormatType.CANONICAL)
                        .get();
        assertEquals("", cluster.failure(job));
        return savepoint;
    }

    private static void startWorkers(
            String site, List<String> lines, int count, List<Process> started) throws Exception {
        Path input = Files.createDirectories(folder.resolve(site).resolve("input"));
        for (int file = 0; file < 10; file++) {
            int size = lines.size() / 10;
            Files.write(
                    input.resolve("part-" + file), lines.subList(file * size, (file + 1) * size));
        }
        String seed;
        try (DatagramSocket free = new DatagramSocket(0, InetAddress.getByName("127.0.0.1"))) {
            seed = "127.0.0.1:" + free.getLocalPort();
        }
        for (int i = 0; i < count; i++) {
            List<String> command = new ArrayList<>();
            command.add(System.getProperty("jna.library.path") + "/worker");
            command.addAll(List.of("--site", site, "--name", site + i, "--copies", "" + count));
            command.addAll(List.of("--input", input.toString(), "--data", input + "/../data"));
            command.addAll(
                    i == 0
                            ? List.of("--listen", seed)
                            : List.of("--listen", "127.0.0.1:0", "--seed", seed));
            started.add(
                    new ProcessBuilder(command)
                            .redirectError(ProcessBuilder.Redirect.INHERIT)
                            .start());
        }
    }

    private static void assertCounted(Map<String, Long> expected, int ids) throws Exception {
        Words all = Words.merged(Outside.RECEIVED);
        assertEquals(sum(expected), sum(all.words()), "words in all");
        assertEquals(expected, all.words());
        assertEquals(ids, all.ids().size(), "replica ids");
    }

    private static long sum(Map<String, Long> counts) {
        return counts.values().stream().mapToLong(count -> count).sum();
    }

    private static void assertContains(String part, String text) {
        assertTrue(text.contains(part), text);
    }
}
