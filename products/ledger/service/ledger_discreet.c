#include "products/ledger/service/ledger_discreet.h"

#include "log/hash.h"
#include "products/ledger/service/ledger.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_NAME "withheld.log"

enum { FILE_MAX = 1 << 20 }; /* any user can make a faulty rule fail, again and again */

/* A full file replaces the previous one.  -1: it cannot be written. */
static int open_file(const char *data)
{
    char path[PATH_MAX], older[PATH_MAX + 2];
    struct stat file;
    if (snprintf(path, sizeof path, "%s/" FILE_NAME, data) >= (int)sizeof path) return -1;
    (void)snprintf(older, sizeof older, "%s.1", path);
    (void)mkdir(data, 0700); /* a first start may fail before it has made the directory */
    if (stat(path, &file) == 0 && file.st_size >= FILE_MAX && rename(path, older) != 0) return -1;
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
}

/* Lasting trouble is reported at every tick, so a repetition is not written again. */
static bool keep(const struct ledger *l, const char *detail)
{
    static uint8_t newest[32];
    uint8_t hash[32];
    dsdn_sha256(detail, strlen(detail), hash);
    if (dsdn_equal32(hash, newest)) return true;
    const struct dsdn_lines file = {.fd = open_file(l->seq.options->host.data), .most = DSDN_WARN};
    if (file.fd < 0) return false;
    dsdn_line(&file, DSDN_WARN, "withheld", "%s", detail);
    memcpy(newest, hash, sizeof hash);
    return close(file.fd) == 0;
}

const char *ledger_discreet(const struct ledger *l, const char *general, const char *detail)
{
    static char shown[sizeof(struct dsdn_error){}.message];
    if (!ledger_is_private(l)) return detail;
    (void)snprintf(shown, sizeof shown, "%.250s (the details are private, and %s " FILE_NAME " in --data)",
                   general, keep(l, detail) ? "are in" : "could not be written to");
    return shown;
}

static bool may_quote_rules_or_rows(int code)
{
    switch (code) {
    case DSDN_OK:
    case DSDN_E_USAGE:
    case DSDN_E_IO:
    case DSDN_E_NO_SPACE:
    case DSDN_E_NOT_FOUND:
    case DSDN_E_LOCKED:
    case DSDN_E_AGAIN:
    case DSDN_E_EXISTS:
    case DSDN_E_WRONG_GENESIS:
    case DSDN_E_CHAIN:
    case DSDN_E_EQUIVOCATION:
    case DSDN_E_INTERRUPTED:
    case DSDN_E_INCOMPLETE:
    case DSDN_E_UNVERIFIED: return false;
    default: return true;
    }
}

void ledger_withhold(const void *self, struct dsdn_error *why)
{
    char detail[1024];
    if (!ledger_is_private(self) || !may_quote_rules_or_rows(why->code)) return;
    dsdn_error_format(why, detail, sizeof detail);
    const char *general = dsdn_error_text(why->code);
    if (why->code == DSDN_E_CATALOGUE) general = "the module was refused";
    if (why->code == DSDN_E_UPGRADE_REQUIRED) general = "the log needs another module, or a newer release";
    /* A module's file is usually named after its catalogue. */
    if (why->code == DSDN_E_CATALOGUE || why->code == DSDN_E_UPGRADE_REQUIRED) *why->file = 0;
    (void)snprintf(why->message, sizeof why->message, "%s", ledger_discreet(self, general, detail));
}
