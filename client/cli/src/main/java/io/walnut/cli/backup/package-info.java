/**
 * {@code walnut backup ...}, and the reading of backups for {@code walnut restore}. See docs/operate/backup.md.
 *
 * <pre>
 *   node -- client port -- BackupRun -- Archive -- Location (directory or S3)
 *                                          |
 *                                       Restore -- RestoredMember
 * </pre>
 */
@NullMarked
package io.walnut.cli.backup;

import org.jspecify.annotations.NullMarked;
