/* session.h: a command's use of the client library: its options, its messages on the terminal, and signals. */
#ifndef DSDN_APPS_DSDN_SESSION_H
#define DSDN_APPS_DSDN_SESSION_H

#include "apps/dsdn/language.h"
#include "apps/dsdn/options.h"
#include "client/agent.h"
#include "products/storage/client/folders/meter.h"

enum { SESSION_SAID_MAX = 128 };

struct session {
    const struct options *options;
    struct dsdn *client;
    const uint8_t *owner; /* --owner, or the user */
    struct report report;
    bool line_open; /* progress is on the terminal, without a newline */
    bool is_brief;  /* plain notices and milestones only pass by on a terminal */
    bool says_once; /* a step that is repeated says nothing again, and only large uploads show progress */
    uint64_t said[SESSION_SAID_MAX]; /* hashes of the latest notices, while that is set */
    uint32_t said_cnt;
    bool omits_far_dates; /* of the account, as notices */
    struct meter meter;
    uint64_t drawn_ms;
    char home[AGENT_PATH_LEN];
    uint8_t owner_key[32];
};

/* session_options translates the command line, and needs neither a network nor a key. */
int session_options(struct session *s, const struct options *o, struct dsdn_options *out, struct dsdn_error *error);

/* session_open opens the client.  session_begin also starts a call that lasts until session_close, so that all of a command sees
 * one log.  session_close is due after a failure too; it prints warnings about rent, and returns rc. */
int session_open(struct session *s, const struct options *o, struct dsdn_error *error);
int session_begin(struct session *s, const struct options *o, enum agent_use use, struct dsdn_error *error);
int session_begin_light(struct session *s, const struct options *o, enum agent_use use, struct dsdn_error *error);
int session_close(struct session *s, int rc);
/* session_clear_line removes the progress from the terminal. */
void session_clear_line(struct session *s);

/* These make a file of the session's owner, a workload or a node a subject of the answer.  A node is also described in `t`. */
void session_note_file(const struct session *s, const uint8_t object[32]);
void session_note_workload(const struct session *s, const uint8_t workload[32]);
void session_note_node(const struct session *s, const uint8_t node[32], struct dsdn_text *t);

const struct dsdn_state *session_state(const struct session *s);
/* session_report writes to standard output, and is valid until the client's next turn. */
const struct report *session_report(struct session *s);
/* session_account is the same about --owner, whom it also names in the answer. */
struct report session_account(struct session *s);

/* files.c, run.c */
int options_for_put(const struct options *o, const char *path, uint8_t readers[32 * CLI_LIST_MAX], struct dsdn_put_options *put,
                    struct dsdn_error *error);
struct dsdn_run_options options_for_run(const struct options *o, const struct cli_arguments *arguments);
/* check_run_options reads --fee, and checks that the outputs can be written.  await_result also writes them. */
int check_run_options(const struct options *o, uint64_t *fee, struct dsdn_error *error);
int await_result(const struct session *s, const uint8_t workload[32], struct dsdn_error *error);
/* multiply.c.  `client` is NULL for a local product. */
int write_product(const struct options *o, struct dsdn *client, const struct dsdn_result *result, struct dsdn_error *error);
/* wallet.c: the preview and the question of a command that signs. */
struct wallet_dialogue session_dialogue(struct session *s);
/* print_bytes replaces control characters if `to` is a terminal. */
int print_bytes(struct dsdn_view bytes, FILE *to, struct dsdn_error *error);

/* rent.c */
void print_rent_warnings(const struct session *s);
void print_deletion_date(const struct session *s, const uint8_t owner[32]);
void print_space_deletion_date(struct session *s);
/* print_funds shows the one balance and the one date, as lines of the output or as a notice, where rent can renew. */
void print_funds(const struct session *s, bool as_notice);
/* check_min_days fails with INCOMPLETE if the owner's rent, or with_spaces that of a space, lasts for less than --min-days. */
int check_min_days(const struct session *s, bool with_spaces, struct dsdn_error *error);

#endif
