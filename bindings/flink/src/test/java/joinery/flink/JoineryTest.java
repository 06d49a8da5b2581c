// SPDX-License-Identifier: Apache-2.0
package joinery.flink;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.jna.Native;
import com.sun.jna.Platform;

import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.util.ChildFirstClassLoader;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;

/** Loading, and what is refused. */
final class JoineryTest {
    private static final String INTERVAL = "execution.checkpointing.interval";

    @TempDir private static Path folder;

    /** It has the example of docs/extras/flink.md. */
    private static URL jar;

    private static byte[] sales;

    @BeforeAll
    static void packAndCountSales() throws Exception {
        jar = packAs("sales", "for_jar/libsales.so");
        try (URLClassLoader loader = new URLClassLoader(new URL[] {jar})) {
            sales = with(loader, () -> totals(Joinery.job("sales"), "tea,350", "tea,50"));
        }
    }

    @Test
    void eachClassLoaderLoadsTheJobFromItsJar() throws Exception {
        URL[] jars = {jar, origin(Joinery.class), origin(Native.class)};
        for (int i = 0; i < 2; i++) {
            try (URLClassLoader loader =
                    new ChildFirstClassLoader(
                            jars,
                            getClass().getClassLoader(),
                            new String[] {"java."},
                            ignored -> {})) {
                Class<?> own = loader.loadClass(Joinery.class.getName());
                Object job = own.getMethod("job", String.class).invoke(null, "sales");
                assertEquals(
                        "{\"tea\":400}",
                        with(loader, () -> own.getMethod("json", byte[].class).invoke(job, sales)));
            }
        }
    }

    @Test
    void twoVersionsOfAJobShareAProcess() throws Exception {
        try (URLClassLoader loader =
                new URLClassLoader(new URL[] {packAs("sales", "libwords.so")})) {
            assertTrue(with(loader, () -> Joinery.job("sales").accepts(totals(Words.JOB, "tea"))));
        }
    }

    @Test
    void theJarComesAfterTheLibraryPathAndBeforeTheSystem() throws Exception {
        URL[] jars = {packAs("m", "for_jar/libsales.so"), packAs("words", "for_jar/libsales.so")};
        try (URLClassLoader loader = new URLClassLoader(jars)) {
            assertTrue(with(loader, () -> Joinery.job("m").accepts(sales)));
            assertFalse(with(loader, () -> Joinery.job("words").accepts(sales)));
        }
    }

    @Test
    void aLibraryThatIsNoJobIsNamed() {
        assertRefused("libm.so.6 is no job", () -> Joinery.job("m").json(sales));
    }

    @Test
    void wrongBytesAreRefused() {
        byte[] good = totals(Words.JOB, "tea");
        assertTrue(Words.JOB.accepts(good));
        for (byte[] wrong : new byte[][] {sales, {}, null, Arrays.copyOf(good, good.length - 1)}) {
            assertFalse(Words.JOB.accepts(wrong));
            assertRefused("words: not the totals of this job", () -> Words.JOB.json(wrong));
            assertRefused("not the totals", () -> Words.JOB.merge().reduce(good, wrong));
            assertRefused("not the totals", () -> Words.JOB.merge().reduce(wrong, good));
        }
    }

    @Test
    void aNullRecordIsBad() {
        try (NativeJob job = Words.JOB.open(1)) {
            assertRefused("words: bad record: null", () -> job.process(null));
        }
        try (NativeJob job = Words.JOB.skipBad().open(1)) {
            job.process(null);
            job.process("tea".getBytes(StandardCharsets.UTF_8));
            assertArrayEquals(totals(Words.JOB, "tea"), job.totals());
            assertEquals(1, job.skipped());
            assertEquals("words: bad record: null", job.error());
        }
    }

    @Test
    void wrongLibrariesAreRefused() {
        assertRefused("/libsales.so", () -> Joinery.job("sales").json(sales));
        assertRefused("version 2 of the C interface", () -> Joinery.job("newer").json(sales));
        assertRefused("the name of a job", () -> Joinery.job("lib/sales.so"));
    }

    @Test
    void wrongOptionsAreRefused() {
        Joinery eu = Words.JOB.site("eu");
        var good = environment(Map.of(INTERVAL, "1s"));
        assertRefused("call site", () -> Words.JOB.run(good.fromData("tea")));
        assertRefused("String or byte[]", () -> eu.run(good.fromData(7)));
        assertRefused("the name of a site", () -> eu.site(""));
        assertRefused("negative", () -> eu.emitEvery(Duration.ofSeconds(-1)));
        for (Map<String, String> options :
                List.of(
                        Map.<String, String>of(),
                        Map.of(INTERVAL, "1s", "execution.runtime-mode", "AUTOMATIC"),
                        Map.of(INTERVAL, "1s", "execution.checkpointing.mode", "AT_LEAST_ONCE"),
                        Map.of(
                                INTERVAL,
                                "1s",
                                "execution.checkpointing.checkpoints-after-tasks-finish",
                                "false"))) {
            assertRefused(
                    "enable exactly-once", () -> eu.run(environment(options).fromData("tea")));
        }
    }

    private static URL packAs(String name, String library) throws Exception {
        Path file = Files.createTempFile(folder, name, ".jar");
        try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(file))) {
            out.putNextEntry(new JarEntry(Platform.RESOURCE_PREFIX + "/lib" + name + ".so"));
            Files.copy(Path.of(System.getProperty("jna.library.path"), library), out);
        }
        return file.toUri().toURL();
    }

    private static StreamExecutionEnvironment environment(Map<String, String> options) {
        return new StreamExecutionEnvironment(Configuration.fromMap(options));
    }

    private static byte[] totals(Joinery of, String... records) {
        try (NativeJob job = of.open(1)) {
            for (String each : records) {
                job.process(each.getBytes(StandardCharsets.UTF_8));
            }
            return job.totals();
        }
    }

    /** As Flink calls the code of a job. */
    private static <T> T with(ClassLoader loader, Callable<T> call) throws Exception {
        ClassLoader before = Thread.currentThread().getContextClassLoader();
        Thread.currentThread().setContextClassLoader(loader);
        try {
            return call.call();
        } finally {
            Thread.currentThread().setContextClassLoader(before);
        }
    }

    private static URL origin(Class<?> type) {
        return type.getProtectionDomain().getCodeSource().getLocation();
    }

    private static void assertRefused(String reason, Executable call) {
        String message = assertThrows(RuntimeException.class, call).getMessage();
        assertTrue(message.contains(reason), message);
    }
}
