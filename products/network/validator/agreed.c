/* agreed.c: `agree`, by which the operator of a validator says whom he wants in the next quorum set, or in place of a lost
 * authority.  DATA/agreed has the keys of the first in hex, one a line, ascending; DATA/heir that of the second. */
#include "products/network/validator/private.h"

#include "log/io.h"
#include "log/typed.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LINE = 65 };

static void path_of(const struct validator_options *o, const char *name, char path[4096])
{
    snprintf(path, 4096, "%.4000s/%s", o->host.data, name);
}

bool members_agreed(void *self, const struct dsdn_list *members)
{
    const struct validator_options *o = self;
    char path[4096], line[LINE];
    uint8_t *text = NULL;
    size_t len = 0;
    path_of(o, "agreed", path);
    if (dsdn_io_read_file(&dsdn_io_system, path, (size_t)VALIDATOR_MEMBERS * LINE, &text, &len, NULL))
        return false;
    bool same = len == members->count * (size_t)LINE;
    for (uint32_t i = 0; same && i < members->count; i++) {
        dsdn_hex_encode(members->items + 32 * (size_t)i, 32, line);
        same = memcmp(text + i * (size_t)LINE, line, LINE - 1) == 0;
    }
    free(text);
    return same;
}

bool members_chosen(const struct validator_options *o)
{
    char path[4096];
    path_of(o, "agreed", path);
    return access(path, F_OK) == 0;
}

bool heir_agreed(void *self, uint8_t key[32])
{
    char path[4096];
    uint8_t *text = NULL;
    size_t len = 0;
    path_of(self, "heir", path);
    if (dsdn_io_read_file(&dsdn_io_system, path, LINE, &text, &len, NULL)) return false;
    bool good = len == LINE && dsdn_hex_decode((const char *)text, 32, key);
    free(text);
    return good;
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

int members_sort(struct validator_options *o, struct dsdn_error *error)
{
    qsort(o->members, o->member_cnt, 32, compare);
    for (uint32_t i = 1; i < o->member_cnt; i++)
        if (dsdn_equal32(o->members[i - 1], o->members[i]))
            return dsdn_fail(error, DSDN_E_USAGE, "the same --member is given twice");
    return DSDN_OK;
}

static int keys_write(const struct validator_options *o, const char *name, const uint8_t *keys, uint32_t cnt, struct dsdn_error *error)
{
    char path[4096], text[VALIDATOR_MEMBERS * LINE + 1];
    path_of(o, name, path);
    if (!cnt) {
        if (unlink(path) == 0) return dsdn_io_sync_parent(&dsdn_io_system, path, error);
        return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot remove %s", path);
    }
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_hex_encode(keys + 32 * (size_t)i, 32, text + i * (size_t)LINE);
        text[i * (size_t)LINE + LINE - 1] = '\n';
    }
    return dsdn_io_write_file(&dsdn_io_system, path, text, cnt * (size_t)LINE, error);
}

int validator_agree(struct validator_options *o, struct dsdn_error *error)
{
    uint8_t heir[32];
    int rc = members_sort(o, error);
    if (!rc && o->authority) rc = dsdn_typed_hex("--authority", o->authority, strlen(o->authority), heir, 32, error);
    if (!rc) rc = keys_write(o, "agreed", (const uint8_t *)o->members, o->member_cnt, error);
    return rc ? rc : keys_write(o, "heir", heir, o->authority != NULL, error);
}
