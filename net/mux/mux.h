/* mux.h: many byte streams on one channel, each with its own flow control (docs/formats/service-streams.md).
 *
 * A multiplexer does no I/O and needs only the C library.  Its owner passes what arrives to mux_input, and sends mux_output once for
 * each turn of its loop, so that one system call carries many frames.  join.h and link.h do that for a descriptor.
 *
 * A stream is used like a socket that never blocks.  Its handle stays valid, even after mux_free, until its owner releases it with
 * exactly one mux_close or mux_reset.
 *
 * Callbacks other than `wake` run only inside mux_input, mux_sent and mux_free.  They may use and release any stream, but must not call
 * those three.  One thread.
 *
 * Whatever the other end does, the data held is at most MUX_WINDOW for each stream, plus MUX_GROWTH_MAX and MUX_OUTPUT_MAX. */
#ifndef DSDN_NET_MUX_MUX_H
#define DSDN_NET_MUX_MUX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    MUX_HEAD_MAX = 4096,       /* bytes of a stream's head */
    MUX_REASON_MAX = 255,      /* bytes of the text of a reset; a longer one is cut */
    MUX_STREAMS = 1024,        /* default of streams_max */
    MUX_WINDOW = 64 << 10,     /* bytes that a new stream may send ahead of its reader */
    MUX_WINDOW_MAX = 2 << 20,  /* the window of a reader that keeps up grows to this ... */
    MUX_GROWTH_MAX = 16 << 20, /* ... while all windows together have grown by less than this */
    MUX_OUTPUT_MAX = 16 << 20, /* of unsent frames; with more the multiplexer fails */
};

/* Why a stream was reset.  The codes from MUX_REFUSED on promise that nothing of the stream was acted on. */
enum mux_code {
    MUX_OK,          /* it was not reset */
    MUX_FAILED,      /* it broke off, or was cancelled */
    MUX_LOST,        /* a channel on its way has ended */
    MUX_REFUSED,     /* unknown kind, malformed head, or not allowed */
    MUX_BUSY,        /* a limit was reached */
    MUX_UNAVAILABLE, /* the service is starting or has stopped, or nothing listens on its port */
    MUX_ELSEWHERE,   /* this node does not run the service */
    MUX_UNREACHED,   /* no connection could be made */
    MUX_CODE_CNT
};

struct mux;
struct mux_stream;

/* The other end has opened a stream, which is now the callee's.  The head is valid during the call. */
typedef void mux_accept_fn(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t head_len);
/* Data, room, the end or a reset may have come.  It is not called again for data that was left unread. */
typedef void mux_event_fn(void *self, struct mux_stream *s);

struct mux_options {
    bool initiator;           /* true at exactly one end: the one that dialled, or the host of a guest */
    uint32_t streams_max;     /* opened by the other end and not released; more get MUX_BUSY.  0: MUX_STREAMS */
    mux_accept_fn *accept;    /* NULL: streams get MUX_REFUSED */
    void (*wake)(void *self); /* there is output now, or a failure; it must only take note.  May be NULL. */
    void *self;
    bool (*holds)(void *self); /* what a stream sends now has to wait for mux_release.  May be NULL. */
};

/* ---- the channel ---- */

/* NULL: no memory. */
struct mux *mux_new(const struct mux_options *options);
/* mux_free resets the streams that are left with this code and reason, and tells their watchers.  NULL is fine. */
void mux_free(struct mux *m, enum mux_code code, const char *reason);

/* mux_input takes all of the bytes.  False: see mux_failure. */
bool mux_input(struct mux *m, const uint8_t *bytes, size_t len);
/* mux_output returns the number of bytes that wait to be sent.  `bytes` may be NULL. */
size_t mux_output(const struct mux *m, const uint8_t **bytes);
void mux_sent(struct mux *m, size_t len);
/* NULL, or why the channel must be closed (static text). */
const char *mux_failure(const struct mux *m);

/* mux_ping makes the other end send something.  Pings are answered without the owner's help. */
void mux_ping(struct mux *m);
size_t mux_stream_count(const struct mux *m);

/* Frames that are held keep their order, so later ones wait behind them.  Credit and pings never wait.
 * mux_held_end returns the position of their end, or 0 if none waits. */
uint64_t mux_held_end(const struct mux *m);
/* mux_release sends those before a position.  It is for a callback of mux_input, which then tells the writers. */
void mux_release(struct mux *m, uint64_t end);
/* Nothing of this stream is held.  Call it before the stream sends anything. */
void mux_exempt(struct mux_stream *s);

/* ---- streams ---- */

/* mux_open needs no round trip: the stream can be written at once.  NULL: no memory, a head that is too long, or a failed channel. */
struct mux_stream *mux_open(struct mux *m, uint8_t kind, const void *head, size_t head_len);
/* mux_watch replaces the stream's watcher.  NULL: none. */
void mux_watch(struct mux_stream *s, mux_event_fn *event, void *self);

/* mux_peek returns the number of unread bytes.  They are contiguous, and valid until mux_consume or the next input.  `bytes` may be
 * NULL.  A reader may wait for up to MUX_WINDOW / 2 bytes without consuming any. */
size_t mux_peek(const struct mux_stream *s, const uint8_t **bytes);
void mux_consume(struct mux_stream *s, size_t len);
/* mux_read copies and consumes at most `cap` bytes. */
size_t mux_read(struct mux_stream *s, void *out, size_t cap);
/* The other end will write nothing beyond what mux_peek shows: it has finished, closed or reset the stream. */
bool mux_is_finished(const struct mux_stream *s);
/* The same, and all has been read.  mux_code says whether the data is complete. */
bool mux_at_end(const struct mux_stream *s);

/* mux_room returns how much the next writes will take together.  If that is too little, or they use it up, the watcher is called when
 * there is more. */
size_t mux_room(struct mux_stream *s);
/* mux_write returns how much it took; after less than `len` the watcher is called when there is room.  The first MUX_WINDOW bytes of a
 * stream are always taken, so a short message needs no buffer.  A stream that mux_is_closed takes nothing. */
size_t mux_write(struct mux_stream *s, const void *bytes, size_t len);
/* mux_finish is a half close: the other end reads to the end, and can still write.  It may be repeated. */
void mux_finish(struct mux_stream *s);

/* The other end has released the stream, or the channel has ended.  What came before can still be read. */
bool mux_is_closed(const struct mux_stream *s);
enum mux_code mux_code(const struct mux_stream *s);
/* The text of a reset, with '?' for each byte that is not printable ASCII; or "". */
const char *mux_reason(const struct mux_stream *s);

/* Both release the handle.  What was written is still delivered, and what is unread is dropped.  NULL is fine. */
void mux_close(struct mux_stream *s);
void mux_reset(struct mux_stream *s, enum mux_code code, const char *reason);

#endif
