/* dev.h: the development network of `dsdn dev` (docs/reference/devnet.md).
 *
 * scripts/dev-run.sh starts and stops its processes.  The build embeds that script, so an installation needs no source tree. */
#ifndef DSDN_CLIENT_DEV_H
#define DSDN_CLIENT_DEV_H

#include "log/error.h"

enum { DEV_PATH_CAP = 4096, DEV_PROCESSES_MAX = 24, DEV_TEXT_CAP = 160 };
#define DEV_NOT_RUNNING "the development network is not running; start it with `dsdn dev start`"

/* ---- home.c: where it is ---- */

/* dev_directory writes the absolute path of DSDN_DEV, or else of ~/.dsdn-dev.  False: the path is too long. */
bool dev_directory(char out[DEV_PATH_CAP]);

/* dev_is_running: the network in that directory has a live coordinator. */
bool dev_is_running(const char *dir);

/* dev_default_home writes the home of a user who has named neither a home nor a network.  That is ~/.dsdn, unless it has joined no
 * network and the development network is running.  It returns true in that case, of which the user should be told.  `out` is empty
 * if the path does not fit. */
bool dev_default_home(char *out, size_t cap);

/* ---- network.c: its processes ---- */

struct dev_network {
    char dir[DEV_PATH_CAP];
    char bin[DEV_PATH_CAP]; /* the directory of this program, which has the daemons too */
    struct dev_process {
        char name[32];
        bool running;
        char text[DEV_TEXT_CAP]; /* its URL; of a node, what it stores and computes */
    } processes[DEV_PROCESSES_MAX];
    uint32_t process_cnt; /* 0 before dev_inspect, or if there is no network */
};

/* dev_locate fills in the two directories.  The other functions need that. */
int dev_locate(struct dev_network *n, struct dsdn_error *error);
bool dev_exists(const struct dev_network *n);

/* dev_start creates the network if necessary, and starts the processes that are not running.  If it fails on a network that was
 * stopped, that is stopped again. */
int dev_start(const struct dev_network *n, struct dsdn_error *error);
/* dev_stop ends every process.  With `erase` it also removes their files, and the directory if it has no others. */
int dev_stop(const struct dev_network *n, bool erase, struct dsdn_error *error);

int dev_inspect(struct dev_network *n, struct dsdn_error *error);
/* dev_url is the URL of a running process after dev_inspect, or NULL. */
const char *dev_url(const struct dev_network *n, const char *name);

/* dev_ticket returns the ticket of the latest start, which the caller frees.  NULL: the network has no validators, faucet or peers. */
char *dev_ticket(const struct dev_network *n);

/* dev_enter changes the environment of this process, so that dsdn, the SDKs and S3 clients use the network and no other. */
int dev_enter(struct dev_network *n, struct dsdn_error *error);

#endif
