// SPDX-License-Identifier: Apache-2.0
package joinery.flink;

import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.common.functions.ReduceFunction;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.ExecutionOptions;
import org.apache.flink.configuration.ReadableConfig;
import org.apache.flink.core.execution.CheckpointingMode;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.SingleOutputStreamOperator;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

import java.io.Serializable;
import java.time.Duration;
import java.util.UUID;

/**
 * A C++ job that {@code JOINERY_EXPORT_JOB} has exported, with its options. It is immutable and
 * serializable, so functions may capture it.
 *
 * <pre>{@code
 * DataStream<byte[]> totals = Joinery.job("sales").site("eu").run(lines);
 * fromAllSites.keyBy(each -> 0).reduce(Joinery.job("sales").merge());
 * }</pre>
 */
public final class Joinery implements Serializable {
    private static final long serialVersionUID = 1L;

    final String name;
    final String site;
    final boolean skipsBad;
    final boolean keepsIds;
    final Duration emitEvery;
    private transient volatile NativeJob.Functions library;

    private Joinery(
            String name, String site, boolean skipsBad, boolean keepsIds, Duration emitEvery) {
        this.name = name;
        this.site = site;
        this.skipsBad = skipsBad;
        this.keepsIds = keepsIds;
        this.emitEvery = emitEvery;
    }

    /**
     * The job in lib{@code name}.so. A process that needs it looks in {@code jna.library.path}, on
     * the class path, as in {@code linux-x86-64/libsales.so}, and then in the system's folders.
     */
    public static Joinery job(String name) {
        return new Joinery(checked("job", name), null, false, false, Duration.ZERO);
    }

    /** Names the input that {@link #run} counts. A savepoint has the state under this name. */
    public Joinery site(String site) {
        return new Joinery(name, checked("site", site), skipsBad, keepsIds, emitEvery);
    }

    /** Skips, counts and logs a record at which the job throws, instead of failing the task. */
    public Joinery skipBad() {
        return new Joinery(name, site, true, keepsIds, emitEvery);
    }

    /**
     * Keeps the replica ids of a state that an earlier Flink job has stored, so that the totals do
     * not grow with each deployment. The caller promises that this state is the newest, and that no
     * other job has continued from it or will. If that is wrong, merged totals lose records.
     */
    public Joinery keepIds() {
        return new Joinery(name, site, skipsBad, true, emitEvery);
    }

    /** Emits a subtask's totals at most this often, and at the end of its input. */
    public Joinery emitEvery(Duration pause) {
        if (pause.isNegative()) {
            throw new IllegalArgumentException("emitEvery is negative: " + pause);
        }
        return new Joinery(name, site, skipsBad, keepsIds, pause);
    }

    /**
     * Counts a stream of {@code String} or {@code byte[]} without shuffling it. Each subtask emits
     * all its totals when a checkpoint that has changed them is complete. The result is the {@link
     * #merge} of all that was ever emitted.
     *
     * @throws IllegalStateException without a site, or without exactly-once checkpoints
     */
    public <T> DataStream<byte[]> run(DataStream<T> records) {
        if (site == null) {
            throw new IllegalStateException("call site(name) before run");
        }
        if (!records.getType().equals(Types.STRING) && !records.getType().equals(Counting.BYTES)) {
            throw new IllegalArgumentException(
                    "records are String or byte[], not " + records.getType());
        }
        requireCheckpoints(records.getExecutionEnvironment());
        String uid = "joinery/" + name + "/" + site;
        String submission = UUID.randomUUID().toString();
        SingleOutputStreamOperator<byte[]> totals =
                records.transform(uid, Counting.BYTES, new Counting<T>(this, submission)).uid(uid);
        return totals.union(Ending.of(totals.getSideOutput(Counting.LAST), uid, submission));
    }

    /**
     * Merges two totals: commutative, associative and idempotent, also in their bytes. The function
     * throws IllegalArgumentException for bytes that this job does not {@link #accepts accept}.
     */
    public ReduceFunction<byte[]> merge() {
        return (first, second) -> {
            try (NativeJob merged = read(first)) {
                merged.merge(second);
                return merged.totals();
            }
        };
    }

    /** Whether these are whole, canonical totals of this job's type. */
    public boolean accepts(byte[] totals) {
        try {
            read(totals).close();
            return true;
        } catch (IllegalArgumentException refused) {
            return false;
        }
    }

    /**
     * The value of totals as JSON, such as <code>{"tea":{"count":2,"cents":700}}</code>.
     *
     * @throws IllegalArgumentException for bytes that this job does not {@link #accepts accept}
     */
    public String json(byte[] totals) {
        try (NativeJob job = read(totals)) {
            return job.json();
        }
    }

    NativeJob open(long incarnation) {
        if (library == null) {
            library = NativeJob.load(name);
        }
        return new NativeJob(library, name, site == null ? "" : site, incarnation, skipsBad);
    }

    private NativeJob read(byte[] totals) {
        NativeJob job = open(0);
        try {
            job.merge(totals);
            return job;
        } catch (RuntimeException | Error thrown) {
            job.close();
            throw thrown;
        }
    }

    private static String checked(String what, String name) {
        if (!name.matches("[\\w.-]+")) {
            throw new IllegalArgumentException(
                    "the name of a " + what + " has letters, digits and _.- only: '" + name + "'");
        }
        return name;
    }

    private static void requireCheckpoints(StreamExecutionEnvironment environment) {
        ReadableConfig options = environment.getConfiguration();
        if (!environment.getCheckpointConfig().isCheckpointingEnabled()
                || environment.getCheckpointingConsistencyMode() != CheckpointingMode.EXACTLY_ONCE
                || options.get(ExecutionOptions.RUNTIME_MODE) != RuntimeExecutionMode.STREAMING
                || !options.get(CheckpointingOptions.ENABLE_CHECKPOINTS_AFTER_TASKS_FINISH)) {
            throw new IllegalStateException(
                    "totals are emitted after checkpoints: before run, enable exactly-once"
                            + " checkpoints, also after tasks finish, in STREAMING mode");
        }
    }
}
