/* change_files.h: the messages of GET /changes, kept in a folder.
 *
 * A cursor names a state by the log alone, so it means the same after a restart and on a standby.  The file
 * with a cursor's name has the server-sent event that follows that state, and the event's ID is the next
 * cursor. Usually it is a batch.  For a state that was rolled back, it is a rollback to the last state that
 * stayed. So a listener needs nothing but its cursor, however slow it is.
 *
 * The event may be followed by its index (change_index.h), the event's length as a u64, and "ix". */
#ifndef DSDN_LEDGER_SERVICE_CHANGE_FILES_H
#define DSDN_LEDGER_SERVICE_CHANGE_FILES_H

#include "log/json.h"

#include <limits.h>

enum { CURSOR_HASH_LEN = 16, CURSOR_TEXT_CAP = 56 };

struct change_cursor {
    uint64_t next;                 /* the number of batches in the state */
    uint8_t hash[CURSOR_HASH_LEN]; /* the start of the last one's hash, or of the genesis hash */
};

struct change_cursor change_cursor_of(uint64_t next, const uint8_t *hash);
bool change_cursor_equal(struct change_cursor a, struct change_cursor b);
const char *change_cursor_text(struct change_cursor cursor, char out[CURSOR_TEXT_CAP]);
bool change_cursor_parse(const char *text, struct change_cursor *cursor);

struct change_files {
    char dir[PATH_MAX - CURSOR_TEXT_CAP];
    uint64_t files_max, bytes_max;     /* of the newest; a sixteenth more may gather before it is deleted */
    uint64_t files_added, bytes_added; /* since then */
};

/* The caller has set the folder and the limits. */
int change_files_open(struct change_files *f, struct dsdn_error *error);

/* Begins the message that leads to a cursor, up to an open JSON object. */
void change_message_begin(struct dsdn_text *t, const char *type, struct change_cursor to);
/* Ends that message, and stores it durably.  What followed `from` before is rolled back. */
int change_files_add(struct change_files *f, struct change_cursor from, struct change_cursor to,
                     struct dsdn_text *message, struct dsdn_view index, struct dsdn_error *error);
/* Makes this state the newest. */
int change_files_roll_back(struct change_files *f, struct change_cursor to, struct dsdn_error *error);

struct change_message {
    struct change_cursor from, to;
    uint64_t len, index_len;
};

/* False: nothing that follows this state is kept. */
bool change_files_find(const struct change_files *f, struct change_cursor from, struct change_message *m);

/* A message in memory.  It holds no descriptor, and stays whole if the file is replaced or deleted. */
struct change_file {
    struct dsdn_view text, index;
};

/* False: it was replaced or deleted since it was found, or there is no memory. */
bool change_file_map(const struct change_files *f, const struct change_message *m, struct change_file *file);
/* The file may be zeroed, and is so afterwards. */
void change_file_unmap(struct change_file *file);

#endif
