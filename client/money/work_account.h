/* work_account.h: the account that stores the files of workloads (docs/reference/workloads.md#files).  Its
 * key is derived from the user's, so it has a lease of its own, and nothing else is ever stored under it.
 * Call these within a call.  Amounts are base units. */
#ifndef DSDN_CLIENT_WORK_ACCOUNT_H
#define DSDN_CLIENT_WORK_ACCOUNT_H

#include "client/money/quote.h"

#define WORK_ACCOUNT_DIR "workloads" /* in the home, for its journals and its cache of names */
enum { WORK_ACCOUNT_DAYS = 7, WORK_LAYER_DAYS = 30 };

/* client_work_account writes its public key.  False: there is none, because the user's key is in an external
 * signer. */
bool client_work_account(const struct dsdn *a, uint8_t key[32]);
/* client_work_holdings is its balance and its unused rent. */
uint64_t client_work_holdings(const struct dsdn *a);

/* Between these two the client has the key and the directory of the account; no transaction may be under way.
 * If the user asked for `days` of rent, or there is no account, the files are the user's own and nothing
 * changes.  Leaving is due after a failure too, and returns rc. */
struct work_visit {
    struct dsdn_sign_key user;
    const char *home;
    char dir[AGENT_PATH_LEN];
};
int client_work_enter(struct dsdn *a, uint32_t days, struct work_visit *visit, struct dsdn_error *error);
int client_work_leave(struct dsdn *a, struct work_visit *visit, int rc);

struct work_funding {
    uint64_t rent, tokens; /* for the account's lease and balance */
    uint64_t total;        /* that the user pays for the files, with all fees */
    uint64_t prepaid;      /* what they cost beyond that, and earlier payments cover */
};
/* client_work_quote, during a visit, turns the quote of so many new objects into what the user pays. */
struct work_funding client_work_quote(const struct dsdn *a, const struct quote *q, uint32_t copies,
                                      uint64_t objects);
/* client_work_fund pays it, outside a visit. */
int client_work_fund(struct dsdn *a, const struct work_funding *funding, struct dsdn_error *error);

/* client_work_copies lowers a number of copies (0: the default) to what the nodes can take. */
uint32_t client_work_copies(const struct dsdn *a, uint32_t copies);

/* ---- objects.c: a file that the user does not have may be a workload's.  `owner` may be NULL ---- */

/* client_work_find_file is client_names_resolve in the account.  NOT_FOUND, also for another owner, leaves *error as it is. */
int client_work_find_file(struct dsdn *a, const uint8_t *owner, const char *text, uint8_t object[32], struct dsdn_error *error);
/* client_work_owner_of writes the account if only that has the user's object, and otherwise `owner`. */
void client_work_owner_of(const struct dsdn *a, const uint8_t *owner, const uint8_t object[32], uint8_t out[32]);

/* ---- work_layers.c: during a visit, by the row key of a layer or a manifest ---- */

int client_work_note_use(const struct dsdn *a, const uint8_t object[32], uint64_t time_ms, struct dsdn_error *error);
/* The same for the listing of an input, which is used now, and stays only for that long. */
int client_work_note_listing(const struct dsdn *a, const uint8_t object[32], uint64_t stay_ms, struct dsdn_error *error);
/* How long the listing of an input stays, and its pin at most. */
uint64_t client_work_input_stay_ms(bool is_private, uint32_t days);
/* How long it stays after its last use. */
uint64_t client_work_stay_ms(const struct dsdn *a, const uint8_t object[32]);
/* 0: this home has no record of it. */
uint64_t client_work_last_use(const struct dsdn *a, const uint8_t object[32]);
void client_work_forget_use(const struct dsdn *a, const uint8_t object[32]);

/* ---- work_cleanup.c: these need a call that writes, and only warn of a failure ---- */

/* Public files stay for WORK_ACCOUNT_DAYS after their workload, unless the user is short of tokens, and layers for WORK_LAYER_DAYS
 * after their last use.  Nothing is deleted before its results are final. */

/* client_work_tidy deletes the files that are due, except those used within the last hour. */
void client_work_tidy(struct dsdn *a);
/* client_work_tell_stay says how long the public files of a workload with these `days` stay. */
void client_work_tell_stay(const struct dsdn *a, uint32_t days);
/* client_work_make_room tidies up if the user cannot pay this fee and these files.  True: the files need a new quote. */
bool client_work_make_room(struct dsdn *a, uint64_t fee, uint64_t files);
/* client_work_settle deletes all that are due, and returns to the user, who is about to pay `needed`, what the account no longer needs. */
void client_work_settle(struct dsdn *a, uint64_t needed);
/* client_work_clear does so as if all files and layers were due.  False: the account was never used. */
bool client_work_clear(struct dsdn *a);

#endif
