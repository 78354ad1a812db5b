/* streams.h: the streams on the channel of a service's guest (net/mux/mux.h, docs/formats/guest.md).
 *
 * The host is the initiator, and heads are empty.  A failure is a reset with a reason.  The guest and /data
 * outlive the program; they end with the channel.  Nothing that the guest sends can be trusted. */
#ifndef DSDN_COMPUTE_GUEST_STREAMS_H
#define DSDN_COMPUTE_GUEST_STREAMS_H

#include <stdint.h>

enum dsdn_guest_stream {
    /* Runs the program, and restarts it with back-off.  Host: VARIABLE..., START, and later STOP.  Guest:
     * STARTED, LISTENING, OUTPUT (the log) and EXITED.  After STOP the guest closes the stream when the
     * program has ended, and another may be opened.  If the host closes it, the program is killed. */
    DSDN_GUEST_STREAM_RUN = 1,
    /* The raw bytes of one TCP connection to the program.  MUX_UNAVAILABLE: it is not listening. */
    DSDN_GUEST_STREAM_CONNECT,
    /* Runs another command, with the program's variables.  Host: ARGUMENT..., VARIABLE..., WINDOW (only for a
     * terminal), START; then INPUT, WINDOW and SIGNAL.  Guest: OUTPUT and ERROR, then EXITED, and it closes.
     * If the host closes first, the command is killed. */
    DSDN_GUEST_STREAM_EXEC,
    /* Applies changes to /data while no program runs.  Host: changes, or RESUME for what the disk has already;
     * then END, with the u64 ID of that state.  Guest: END, and it closes.  If the job asks for a disk, that END
     * has the u64 ID of the state that the next save is relative to, and then why there is no disk, if so.  A
     * guest of 0.2.0 leaves it empty, and keeps /data in memory.  A guest that keeps written files refuses this
     * stream once a command has run. */
    DSDN_GUEST_STREAM_RESTORE,
    /* Host: START, FULL for everything, or WAITING for what a power cut would leave, which freezes nothing.  Guest: the changes since the last restore or acknowledged save,
     * and END.  The host acknowledges with END, and the guest closes.  That END may have the u64 ID of the new
     * state, and a byte that says whether the disk should remember it for a RESUME.  The program is frozen only
     * while the guest finds the changes, not while it sends them.  One at a time.
     *
     * Changes are DELETED records, children first; then an ENTRY for each new or changed path, parents first,
     * each followed by its changed BLOCKs in ascending order.  A path whose type changed is deleted first. */
    DSDN_GUEST_STREAM_SAVE,
    /* Opened by the guest: the raw bytes of one connection to HTTP_PROXY.  For a connection to another host,
     * the guest sends a CONNECT and takes the response. */
    DSDN_GUEST_STREAM_OUTBOUND,
    /* While this is open, a sync in /data holds back all later output of the guest, except that of saves.  Guest:
     * STARTED, and then WAITING whenever it holds some.  The host answers each WAITING with END, which lets that
     * output go and settles the syncs before it, or with PASS, which settles none.  Its RESUME counts as a sync.
     * A guest without a disk refuses this stream, as does one of 0.5.0.  Closing it ends the guest. */
    DSDN_GUEST_STREAM_GATE
};

/* A record is a u8 type, a u32 length and that many bytes.  Integers are little-endian, and texts have no
 * final zero.  Only a BLOCK from the guest exceeds DSDN_GUEST_CHUNK. */
enum dsdn_guest_record {
    DSDN_GUEST_RECORD_ARGUMENT = 1,
    DSDN_GUEST_RECORD_VARIABLE, /* NAME=VALUE */
    DSDN_GUEST_RECORD_START,
    DSDN_GUEST_RECORD_STOP,      /* u32 milliseconds between SIGTERM and SIGKILL */
    DSDN_GUEST_RECORD_STARTED,   /* at each start of the program */
    DSDN_GUEST_RECORD_LISTENING, /* u32 port; 0: no longer */
    DSDN_GUEST_RECORD_EXITED,    /* struct dsdn_guest_exit */
    DSDN_GUEST_RECORD_INPUT,     /* empty: end of file, as is a half close */
    DSDN_GUEST_RECORD_OUTPUT,
    DSDN_GUEST_RECORD_ERROR,
    DSDN_GUEST_RECORD_WINDOW, /* u16 rows, u16 columns */
    DSDN_GUEST_RECORD_SIGNAL, /* u32 */
    DSDN_GUEST_RECORD_FULL,
    DSDN_GUEST_RECORD_DELETED, /* a path relative to /data */
    DSDN_GUEST_RECORD_ENTRY,   /* struct dsdn_guest_entry, then the path */
    DSDN_GUEST_RECORD_BLOCK,   /* u32 index, then DSDN_GUEST_BLOCK bytes, or the rest of the file */
    DSDN_GUEST_RECORD_END,
    DSDN_GUEST_RECORD_RESUME,
    DSDN_GUEST_RECORD_KEEPING, /* in place of END on a RESTORE stream, from a guest that obeys DSDN_KEEP */
    DSDN_GUEST_RECORD_WAITING,
    DSDN_GUEST_RECORD_PASS
};

#define DSDN_GUEST_RECORD_HEAD 5u
#define DSDN_GUEST_CHUNK       (16u << 10)
#define DSDN_GUEST_BLOCK       (64u << 10)
#define DSDN_GUEST_RECORD_MAX  (4u + DSDN_GUEST_BLOCK)
#define DSDN_GUEST_PATH_MAX    1023u
#define DSDN_GUEST_PORT        8080 /* $PORT, unless the variables set it */

/* Variables of a service's manifest that the guest acts on. */
#define DSDN_GUEST_VOLUMES     "DSDN_VOLUMES"     /* folders to keep in /data, separated by colons */
#define DSDN_GUEST_STOP_SIGNAL "DSDN_STOP_SIGNAL" /* the number of the signal that replaces SIGTERM */
/* The guest skips this first word of a command.  That of 0.2.0, which would lose the volumes, cannot start
 * it, and shows it in the log. */
#define DSDN_GUEST_VOLUMES_GUARD "volumes-need-a-node-newer-than-0.2.0"

struct dsdn_guest_exit {
    uint32_t ending; /* enum dsdn_guest_ending of format.h */
    uint32_t status; /* as in a shell: the exit status, 128 plus the signal, 126 or 127 */
};

/* A file, a directory, or a symbolic link, whose content is its target. */
struct dsdn_guest_entry {
    uint64_t size; /* the file is cut or extended to this */
    int64_t mtime_ns;
    uint32_t mode; /* st_mode, with the type */
    uint32_t zero;
};

#endif
