/* answer.h: --json and --level, for every command (docs/reference/json.md).
 *
 * A command prints its usual text, and also states the same facts as JSON:
 *
 *     puts(hex);
 *     dsdn_text_member_string(answer_details(), "public_key", hex);
 *     client_describe_entry(answer_item("entries"), entry);
 *
 * It does not test for --json.  With that option, whatever the process and its children write to standard output is discarded, and
 * one object with `summary`, `details` and `audit` is printed when the command returns, also after a failure.  Without it, the
 * JSON is discarded.  The error, the time, warnings and the position in the log are added automatically.  client/describe.h has
 * the writers for names, bytes and the library's structs. */
#ifndef DSDN_APPS_DSDN_ANSWER_H
#define DSDN_APPS_DSDN_ANSWER_H

#include "client/describe.h"

#include <stdio.h>

/* ---- for commands ---- */

/* answer_details is the open object `details`.  Write each member once. */
struct dsdn_text *answer_details(void);

/* answer_item adds an object to the array details.LIST and returns it open; it is closed automatically.  answer_list makes sure
 * that the array exists, even if it stays empty.  `list` is a literal, and a command has at most 8 lists. */
struct dsdn_text *answer_item(const char *list);
void answer_list(const char *list);

/* answer_subject names a row of the state that the answer is about, such as ("workload", id).  Level 2 shows its key, and level 3
 * the command that proves its history.  `table` is a literal from docs/reference/tables.md. */
void answer_subject(const char *table, const uint8_t key[32]);

/* answer_output writes a command's product to the file `path`, or to standard output if that is NULL or "-".  With --json, bytes
 * for standard output become details.KEY (client_describe_bytes), and a file's path becomes details.KEY_file. */
int answer_output(const char *key, const char *path, const void *bytes, size_t len, struct dsdn_error *error);
/* answer_needs_file is for products of any size: USAGE if --json was given and `path` means standard output. */
int answer_needs_file(const char *path, struct dsdn_error *error);

/* answer_send prints the answer at once, for a command that then keeps running, such as a server.  answer_stream is the real
 * standard output, for a command that prints one JSON object per line.  After either, only a failure adds another line. */
void answer_send(void);
FILE *answer_stream(void);

/* answer_exit_with sets the exit status of a command that succeeds, for one that passes on a program's. */
void answer_exit_with(int status);

/* For work that only one of the two forms needs. */
bool answer_is_json(void);

/* ---- for session.c ---- */

/* answer_trail is where a client records its transactions; NULL: the level does not show them.  answer_note_log is due before the
 * client is closed. */
struct trail *answer_trail(void);
void answer_note_log(struct dsdn *client);
void answer_warning(const char *text);
/* answer_warn also prints the warning.  It is for commands without a client. */
void answer_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* ---- for main.c ---- */

#define ANSWER_NO_LEVEL UINT32_MAX

/* `command` is NULL if the command line has none.  answer_end prints the answer or the error, and returns the exit status. */
int answer_begin(const char *command, bool json, uint32_t level, struct dsdn_error *error);
int answer_end(const char *program, int rc, const struct dsdn_error *error);

#endif
