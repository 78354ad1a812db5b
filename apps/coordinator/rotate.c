/* rotate.c: `rotate-key` gives the running coordinator a new key, and waits until that signs the log. */
#include "apps/coordinator/commands.h"

#include "log/key_file.h"
#include "net/clock.h"
#include "products/network/coordinator/handoff.h"
#include "products/ledger/service/ledger_history.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define JOURNAL "signer.journal" /* which a running coordinator has locked */

enum { POLL_MS = 100, PATIENCE_MS = 600000 };

static void tell(const char *text)
{
    (void)fprintf(stderr, "dsdn-coordinator: %s\n", text);
}

/* Under systemd the directory belongs to a dynamic user, who must own what root puts there, and cannot
 * follow its path.  So the rest of the command works inside it, as its owner. */
static int enter(const char *data, struct dsdn_error *error)
{
    struct stat dir;
    if (chdir(data) != 0 || stat(".", &dir) != 0) return dsdn_fail_errno(error, errno, "entering %.300s", data);
    if (geteuid() == dir.st_uid || (setgid(dir.st_gid) == 0 && setuid(dir.st_uid) == 0)) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "acting as the owner of %.300s", data);
}

static bool is_running(void)
{
    int fd = open(JOURNAL, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    bool locked = dsdn_io_lock(&dsdn_io_system, fd, JOURNAL, NULL) == DSDN_E_LOCKED;
    close(fd);
    return locked;
}

/* The lock is not tried during a rotation, in which the coordinator has to take it again. */
static int request(const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[PATH_MAX], hex[65];
    uint8_t earlier[32];
    if (handoff_requested(".", earlier)) {
        if (dsdn_equal32(earlier, key->public_key)) return DSDN_OK;
        dsdn_hex_encode(earlier, 32, hex);
        return dsdn_fail(error, DSDN_E_EXISTS, "the rotation to %s has not finished yet", hex);
    }
    if (!is_running())
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "no coordinator runs in --data; start it with the present key first");
    handoff_key_path(".", key->public_key, path);
    int rc = access(path, F_OK) == 0 ? DSDN_OK : dsdn_key_file_write(path, key, error);
    (void)unlink(HANDOFF_ANSWER);
    dsdn_hex_encode(key->public_key, 32, hex);
    return rc ? rc : dsdn_secret_write(HANDOFF_REQUEST, hex, 64, error);
}

static int await_answer(enum handoff_answer *answer, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    tell("waiting for the running coordinator to hand over");
    for (uint64_t begun = clock_ticks(); access(HANDOFF_REQUEST, F_OK) == 0; clock_sleep(POLL_MS))
        if (clock_ticks() - begun > PATIENCE_MS)
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "the key is not rotated yet. Check that the coordinator is of this release and ready; "
                             "it then finishes by itself, so keep both keys");
    int rc = dsdn_io_read_file(&dsdn_io_system, HANDOFF_ANSWER, 1, &bytes, &len, error);
    if (!rc && len) *answer = (enum handoff_answer)bytes[0];
    free(bytes);
    return rc;
}

/* NULL: the key is the sequencer's. */
static const char *refusal(enum handoff_answer answer)
{
    switch (answer) {
    case HANDOFF_DONE:
    case HANDOFF_DONE_BY_FOUNDER:
    case HANDOFF_UNCHANGED: return NULL;
    case HANDOFF_MEMBER:
        return "this is a member of a committee, whose key changes in every epoch if the parameter rotation is 1. "
               "To replace a member's own key, see docs/reference/key-replacement.md";
    case HANDOFF_ROTATION:
        return "while the parameter rotation is 1, only a committee of validators can take over. Start its "
               "members, or set rotation to 0";
    case HANDOFF_NOT_SEQUENCER: return "this coordinator is not the sequencer";
    case HANDOFF_KEY_UNUSABLE: return "the coordinator cannot use the new key; can it reach the key's agent?";
    default: return "the coordinator's answer is unknown to this release";
    }
}

static int report(enum handoff_answer answer, const uint8_t key[32], struct dsdn_error *error)
{
    char hex[65];
    if (refusal(answer)) return dsdn_fail(error, DSDN_E_AUTHORITY, "nothing was changed: %s", refusal(answer));
    if (answer == HANDOFF_UNCHANGED)
        tell("the coordinator was started with this key, and signs the log with it");
    else
        tell("the new key signs the log. Back it up, give it as --key from the next start on, and issue new tickets");
    if (answer == HANDOFF_DONE_BY_FOUNDER)
        tell("warning: the old key is still a founder's, and founders cannot be replaced. Keep it, on another machine");
    dsdn_hex_encode(key, 32, hex);
    printf("{\"sequencer\":\"%s\"}\n", hex);
    return DSDN_OK;
}

int command_rotate_key(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *data = ((const struct settings *)options)->run.host.data, *file = arguments->items[0];
    enum handoff_answer answer = HANDOFF_PENDING;
    struct dsdn_sign_key key;
    char journal[PATH_MAX];
    handoff_path(data, JOURNAL, journal);
    if (access(journal, F_OK) != 0)
        return dsdn_fail_errno(error, errno, "--data must be a coordinator's data directory: %.250s", journal);
    handoff_path(data, LEDGER_HISTORY_FILE, journal);
    if (access(journal, F_OK) == 0)
        return dsdn_fail(error, DSDN_E_USAGE, "rotate-key is not for a ledger. Restart its sequencer with --standby NEW_PUBLIC_KEY, "
                                              "and then with the new --key and --take-over");
    int rc = dsdn_key_file_load(file, &key, error);
    if (!rc) rc = enter(data, error);
    if (!rc) rc = request(&key, error);
    if (!rc) rc = await_answer(&answer, error);
    if (!rc) rc = report(answer, key.public_key, error);
    dsdn_sign_wipe(&key);
    return rc;
}
