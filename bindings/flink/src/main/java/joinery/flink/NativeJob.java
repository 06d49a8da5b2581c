// SPDX-License-Identifier: Apache-2.0
package joinery.flink;

import com.sun.jna.FunctionMapper;
import com.sun.jna.Library;
import com.sun.jna.Native;
import com.sun.jna.Platform;
import com.sun.jna.Pointer;
import com.sun.jna.ptr.LongByReference;
import com.sun.jna.ptr.PointerByReference;

import org.slf4j.LoggerFactory;

import java.io.File;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/** A handle of extras/job_interface.h, for one thread at a time. */
final class NativeJob implements AutoCloseable {
    private static final int VERSION = 1;
    private static final int SKIP_BAD = 1;
    private static final int OK = 0;
    private static final int REFUSED = 1;
    private static final int BATCH_BYTES = 1 << 16;
    private static final int MAX_ARRAY = Integer.MAX_VALUE - 8;
    private static final String NULL_RECORD = "bad record: null";

    /** The functions of a library, without their prefix. */
    interface Functions extends Library {
        int version();

        Pointer open(String site, long incarnation, int flags);

        void close(Pointer job);

        int process(Pointer job, byte[] records, long size);

        int merge(Pointer job, byte[] totals, long size);

        int totals(Pointer job, PointerByReference bytes, LongByReference size);

        int json(Pointer job, PointerByReference text, LongByReference size);

        long skipped(Pointer job);

        String error(Pointer job);
    }

    private final Functions library;
    private final String name;
    private final boolean skipsBad;
    private Pointer handle;
    private long nulls;
    private ByteBuffer batch = ByteBuffer.allocate(0);

    /** Unlike System.load, JNA lets any number of class loaders have a library. */
    static Functions load(String name) {
        FunctionMapper prefix = (ignored, method) -> "joinery_job_" + method.getName();
        ClassLoader loader = Thread.currentThread().getContextClassLoader();
        Map<String, Object> options = new HashMap<>();
        options.put(Library.OPTION_FUNCTION_MAPPER, prefix);
        options.put(Library.OPTION_STRING_ENCODING, "UTF-8");
        options.put(Library.OPTION_CLASSLOADER, loader);
        options.put(Library.OPTION_OPEN_FLAGS, Platform.isMac() ? 6 : 2); // RTLD_NOW | RTLD_LOCAL
        String file = System.mapLibraryName(name);
        String resource = Platform.RESOURCE_PREFIX + "/" + file;
        // Given only a name, JNA prefers any libNAME.so.N of the system to the jar.
        boolean isFromJar =
                loader != null && loader.getResource(resource) != null && !isInLibraryPath(file);
        String problem = "cannot load the job " + name;
        try {
            Functions library =
                    Native.load(isFromJar ? "/" + resource : name, Functions.class, options);
            File loaded = Native.getNativeLibrary(library).getFile();
            LoggerFactory.getLogger(Joinery.class).info("Loaded the job {} from {}", name, loaded);
            problem += ", since " + loaded + " is no job";
            if (library.version() != VERSION) {
                throw new IllegalStateException(
                        "the job %s in %s has version %d of the C interface, and this jar needs %d"
                                .formatted(name, loaded, library.version(), VERSION));
            }
            return library;
        } catch (UnsatisfiedLinkError missing) {
            String remedy = ": build it with joinery_add_job and put it into the jar as ";
            throw new IllegalStateException(problem + remedy + resource, missing);
        }
    }

    private static boolean isInLibraryPath(String file) {
        return Arrays.stream(System.getProperty("jna.library.path", "").split(File.pathSeparator))
                .anyMatch(folder -> !folder.isEmpty() && new File(folder, file).exists());
    }

    NativeJob(Functions library, String name, String site, long incarnation, boolean skipBad) {
        this.library = library;
        this.name = name;
        skipsBad = skipBad;
        handle = library.open(site, incarnation, skipBad ? SKIP_BAD : 0);
        if (handle == null) {
            throw new IllegalStateException(name + ": its constructor threw, or memory ran out");
        }
    }

    /** Records cross in batches, so a bad one may throw in a later call. */
    void process(byte[] record) {
        if (record == null) {
            if (!skipsBad) {
                throw new IllegalStateException(name + ": " + NULL_RECORD);
            }
            nulls++;
            return;
        }
        if (batch.remaining() - Integer.BYTES < record.length) {
            flush();
            int capacity = Math.max(BATCH_BYTES, Math.addExact(Integer.BYTES, record.length));
            if (batch.capacity() != capacity) {
                batch = ByteBuffer.allocate(capacity).order(ByteOrder.LITTLE_ENDIAN);
            }
        }
        batch.putInt(record.length).put(record);
    }

    void merge(byte[] totals) {
        if (totals == null) {
            throw new IllegalArgumentException(name + ": not the totals of this job: null");
        }
        check(library.merge(handle, totals, totals.length));
    }

    byte[] totals() {
        return read(library::totals);
    }

    String json() {
        return new String(read(library::json), StandardCharsets.UTF_8);
    }

    long skipped() {
        return library.skipped(handle) + nulls;
    }

    String error() {
        String text = library.error(handle);
        return name + ": " + (text.isEmpty() && nulls > 0 ? NULL_RECORD : text);
    }

    @Override
    public void close() {
        library.close(handle);
        handle = null;
    }

    private interface Reader {
        int read(Pointer job, PointerByReference bytes, LongByReference size);
    }

    private byte[] read(Reader reader) {
        flush();
        PointerByReference bytes = new PointerByReference();
        LongByReference size = new LongByReference();
        check(reader.read(handle, bytes, size));
        if (size.getValue() > MAX_ARRAY) {
            throw new IllegalStateException(
                    name + ": totals of " + size.getValue() + " bytes do not fit into an array");
        }
        return bytes.getValue().getByteArray(0, (int) size.getValue());
    }

    private void flush() {
        if (batch.position() > 0) {
            check(library.process(handle, batch.array(), batch.position()));
            batch.clear();
        }
    }

    private void check(int status) {
        if (status == REFUSED) {
            throw new IllegalArgumentException(error());
        } else if (status != OK) {
            throw new IllegalStateException(error());
        }
    }
}
