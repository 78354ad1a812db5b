/* privacy_consent.c: the nodes that the user has allowed to read private runs.  Each is an empty file in the
 * home, accepted-nodes/NODE.NETWORK, where NODE may be `any`. */
#include "client/work/privacy.h"

#include "log/private_dir.h"
#include "roles/dsdn.h"

#include <unistd.h>

#define FOLDER "accepted-nodes"

enum { QUESTION_CAP = 512, NETWORK_BYTES = 8 };

static int record_path(const struct dsdn *a, const char *node, char path[AGENT_PATH_LEN],
                       struct dsdn_error *error)
{
    char network[2 * NETWORK_BYTES + 1], name[sizeof FOLDER + 65 + sizeof network];
    dsdn_hex_encode(a->follower.genesis.hash, NETWORK_BYTES, network);
    (void)snprintf(name, sizeof name, FOLDER "/%.64s.%s", node, network);
    return client_path(a->options.home, name, path, error);
}

static bool is_recorded(const struct dsdn *a, const char *node)
{
    char path[AGENT_PATH_LEN];
    return !record_path(a, node, path, NULL) && access(path, F_OK) == 0;
}

static int record(const struct dsdn *a, const char *node, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    int rc = client_path(a->options.home, FOLDER, path, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    if (!rc) rc = record_path(a, node, path, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, "", 0, error);
    if (!rc) agent_info(a, TR(a, "to be asked again, delete %s"), path);
    return rc;
}

int client_privacy_consent(const struct dsdn *a, const struct work_terms *terms, bool any,
                           struct dsdn_error *error)
{
    const struct privacy *p = terms->privacy;
    char node[65] = PRIVACY_ANY, question[QUESTION_CAP];
    if (!any) dsdn_hex_encode(p->readers.ids[0], 32, node);
    if (p->accepted || is_recorded(a, PRIVACY_ANY) || is_recorded(a, node)) return DSDN_OK;
    if (!p->ask && (p->on_cnt || terms->contract)) return DSDN_OK;
    if (!p->ask)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the operator of a node can read what it runs, and there is no terminal to ask for your consent; choose with --on NODE or --on any, or use --local");
    /* clang-format off */
    if (any)
        (void)snprintf(question, sizeof question, "%s", TR(a, "The operators of up to four nodes that you do not choose could read your program and data.  Accept that, also for later private runs?"));
    else
        (void)snprintf(question, sizeof question, TR(a, "The operator of node %s could read your program and data.  Accept that, also for later private runs?"), node);
    /* clang-format on */
    return p->ask(question) ? record(a, node, error)
                            : dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was sent");
}
