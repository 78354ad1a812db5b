/* places.h: a command's use of products/storage/client/folders/: its space, the address that it works on, and what it prints. */
#ifndef DSDN_APPS_DSDN_PLACES_H
#define DSDN_APPS_DSDN_PLACES_H

#include "apps/dsdn/session.h"
#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/bucket_report.h"
#include "products/storage/client/folders/folders.h"

#include <limits.h>

struct visit {
    struct session session;
    struct client_space *space;
    struct folders folders;
    struct folder_place place;
    struct client_moment moment; /* --at */
    uint64_t copied_folders;     /* those of folders.totals.copied that are folders of a backup */
};

/* visit_open opens the space, for writing unless --dry-run is given.  visit_close is due after a failure too, and returns rc. */
int visit_open(struct visit *v, const struct options *o, bool writes, struct dsdn_error *error);
/* The number and the days of `how` are taken from the options. */
int visit_open_as(struct visit *v, const struct options *o, struct client_space_options how, struct dsdn_error *error);
int visit_close(struct visit *v, int rc);
/* The `rewind` of the visit's folder_host, which --at sets. */
int visit_rewind(void *self, struct bucket **bucket, struct dsdn_error *error);
/* visit_finish waits for the log if the command writes, prints the summary, and fails if a file did.  `names`: also print the bucket. */
int visit_finish(struct visit *v, bool names, struct dsdn_error *error);

/* note_bucket makes a bucket a subject of the answer. */
void note_bucket(const struct bucket *bucket);
/* print_safe prints text that others may have written. */
void print_safe(FILE *out, const char *text);
/* format_date writes 2026-01-31T12:00:00Z, or "-" for a time that cannot be shown. */
const char *format_date(time_t seconds, char out[32]);

/* The forms of `upload`, `get`, `list` and `delete` for buckets (folders.c, listing.c). */
int upload_to_bucket(const struct options *o, const char *const *paths, uint32_t cnt, const char *address, struct dsdn_error *error);
int get_from_bucket(const struct options *o, const char *address, struct dsdn_error *error);
int delete_from_bucket(const struct options *o, const char *address, struct dsdn_error *error);
int list_address(const struct options *o, const char *address, struct dsdn_error *error);
/* list_buckets works within a call of the session's client, and counts them. */
int list_buckets(struct session *s, size_t *cnt, struct dsdn_error *error);

/* history.c: the subcommands of `bucket` for history and upkeep. */
bool is_history_action(const char *name);
int command_bucket_history(const struct options *o, const struct cli_arguments *arguments, struct dsdn_error *error);

/* files.c.  choose_output applies -o; `name` is the default.  *path becomes a file, a folder with a slash, or "-". */
int choose_output(const struct options *o, const char *name, char buffer[PATH_MAX], const char **path, struct dsdn_error *error);
bool is_folder(const char *path); /* "-" is standard input, never a folder */
int share_file(const struct options *o, const char *file, struct dsdn_error *error);

/* A mistaken time zone would bring back the damage that a restore is meant to undo. */
void warn_of_future(const char *typed, const struct client_moment *moment);

#endif
