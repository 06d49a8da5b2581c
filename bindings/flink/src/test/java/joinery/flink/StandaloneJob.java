// SPDX-License-Identifier: Apache-2.0
package joinery.flink;

import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;

import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;

/** The job of scripts/flink-cluster. */
public final class StandaloneJob {
    private static final Joinery JOB = Joinery.job("words").site("eu");

    private StandaloneJob() {}

    /** {@code count FOLDER RECORDS} emits totals as files; {@code merge FOLDER} prints them. */
    public static void main(String[] arguments) throws Exception {
        if (arguments[0].equals("count")) {
            count(arguments[1], Long.parseLong(arguments[2]));
        } else {
            System.out.println(JOB.json(merged(Path.of(arguments[1]))));
        }
    }

    private static void count(String folder, long records) throws Exception {
        var environment = StreamExecutionEnvironment.getExecutionEnvironment();
        var source = new DataGeneratorSource<>(n -> line(folder, n), records, Types.STRING);
        var lines =
                environment
                        .fromSource(source, WatermarkStrategy.noWatermarks(), "lines")
                        .uid("lines")
                        .slotSharingGroup("words")
                        .setParallelism(1)
                        .setMaxParallelism(1);
        JOB.run(lines.shuffle())
                .map(totals -> publish(folder, totals))
                .uid("publish")
                .sinkTo(new DiscardingSink<>());
        environment.execute("words");
    }

    /** Records trickle until the script has made all its faults. */
    private static String line(String folder, long number) throws InterruptedException {
        if (!Files.exists(Path.of(folder, "hurry"))) {
            Thread.sleep(10);
        }
        return "a" + number / 100 + " often" + number % 7;
    }

    private static String publish(String folder, byte[] totals) throws Exception {
        Path written = Files.write(Path.of(folder, UUID.randomUUID().toString()), totals);
        return Files.move(written, Path.of(written + ".totals")).toString();
    }

    private static byte[] merged(Path folder) throws Exception {
        byte[] all = null;
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, "*.totals")) {
            for (Path file : files) {
                byte[] totals = Files.readAllBytes(file);
                all = all == null ? totals : JOB.merge().reduce(all, totals);
            }
        }
        return all;
    }
}
