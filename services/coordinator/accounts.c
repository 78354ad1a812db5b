#include "services/coordinator/accounts.h"

#include "views/tokens.h"
#include "log/base.h"
#include "log/typed.h"

#include <string.h>

bool accounts_add(struct accounts *a, const char *text)
{
    const char *equals = strchr(text, '=');
    uint64_t units;
    if (!equals || a->cnt == ACCOUNTS_MAX || !cli_tokens(equals + 1, &units)) return false;
    uint8_t *row = a->bytes + (size_t)ACCOUNT_LEN * a->cnt; /* account, asset 0, units; nothing vests */
    memset(row, 0, ACCOUNT_LEN);
    if (dsdn_typed_hex("an account", text, (size_t)(equals - text), row, 32, NULL)) return false;
    dsdn_store64(row + 33, units);
    a->cnt++;
    return true;
}

struct dsdn_list accounts_list(const struct accounts *a)
{
    return (struct dsdn_list){a->bytes, a->cnt, a->cnt * ACCOUNT_LEN};
}
