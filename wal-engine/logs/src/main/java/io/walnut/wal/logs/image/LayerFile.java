package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.index.IndexFile.BLOCK_BYTES;
import static io.walnut.wal.logs.index.IndexFile.HEADER_BYTES;

import io.walnut.wal.logs.index.IndexDirectory;
import io.walnut.wal.logs.index.IndexFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;

/**
 * Stores the bytes of one of the {@link ImageLayers} in the blocks of an {@link IndexFile}, all at level 0. The file is thus copied,
 * verified, repaired and shared with snapshots as the files of batches are.
 */
final class LayerFile {
    private LayerFile() {}

    /** Writes the content of a layer. */
    interface Content {
        void writeTo(OutputStream out) throws IOException;
    }

    /** Durably writes a file and its copy, or deletes both and fails. */
    static IndexFile write(IndexDirectory directory, long id, int entries, Content content) throws IOException {
        String name = IndexFile.layerName(id);
        try (IndexDirectory.Output output = directory.create(List.of(name, name + IndexFile.COPY_SUFFIX))) {
            var blocks = new BlockOutput(output, id);
            content.writeTo(blocks);
            blocks.endBlock(true);
            output.finish();
            return IndexFile.layer(id, blocks.count, entries);
        }
    }

    /** Returns the content of a file. A block that is damaged is read from the copy. */
    static InputStream read(IndexDirectory directory, IndexFile file) {
        return new BlockInput(directory, file);
    }

    private static final class BlockOutput extends OutputStream {
        private final IndexDirectory.Output output;
        private final long id;
        private final byte[] block = new byte[BLOCK_BYTES];
        private int end = HEADER_BYTES;
        private int count;

        BlockOutput(IndexDirectory.Output output, long id) {
            this.output = output;
            this.id = id;
        }

        @Override
        public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int from, int length) throws IOException {
            for (int done = 0; done < length; ) {
                if (end == BLOCK_BYTES) {
                    endBlock(false);
                }
                int part = Math.min(length - done, BLOCK_BYTES - end);
                System.arraycopy(bytes, from + done, block, end, part);
                end += part;
                done += part;
            }
        }

        void endBlock(boolean last) throws IOException {
            Arrays.fill(block, end, BLOCK_BYTES, (byte) 0);
            IndexFile.seal(block, id, count++, 0, last, end);
            output.write(block);
            end = HEADER_BYTES;
        }
    }

    private static final class BlockInput extends InputStream {
        private final IndexDirectory directory;
        private final IndexFile file;
        private final byte[] block = new byte[BLOCK_BYTES];
        private int next;
        private int at;
        private int end;

        BlockInput(IndexDirectory directory, IndexFile file) {
            this.directory = directory;
            this.file = file;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] target, int from, int length) throws IOException {
            while (at >= end) {
                if (next == file.blocks) {
                    return -1;
                }
                try {
                    directory.read(file, next++, block);
                } catch (UncheckedIOException e) {
                    throw e.getCause();
                }
                at = HEADER_BYTES;
                end = Math.min(IndexFile.end(block), BLOCK_BYTES);
            }
            int part = Math.min(length, end - at);
            System.arraycopy(block, at, target, from, part);
            at += part;
            return part;
        }
    }
}
