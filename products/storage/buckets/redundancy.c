#include "products/storage/buckets/redundancy.h"

#include "products/storage/buckets/tier.h"
#include "products/storage/files/durability.h"

#include <stdio.h>

enum { WIDE_OPERATORS = 20 };

struct bucket_erasure bucket_backup_code(const struct bucket_remote *remote, unsigned known_operators)
{
    const struct bucket_erasure code = {.data = 6, .parity = 10};
    bool is_wide = known_operators >= WIDE_OPERATORS &&
                   remote->operators(remote->self) >= bucket_erasure_operators(code);
    return is_wide ? code : (struct bucket_erasure){0};
}

static struct durability at_best(const struct bucket_settings *settings)
{
    uint8_t data = settings->features.erasure.data;
    return durability_of(NULL, bucket_holders(settings), data ? data : 1);
}

bool bucket_is_weaker(const struct bucket_settings *a, const struct bucket_settings *b)
{
    return at_best(a).may_vanish < at_best(b).may_vanish || at_best(a).loss > at_best(b).loss;
}

struct redundancy_option bucket_redundancy_option(const struct bucket_settings *settings)
{
    const struct bucket_erasure code = settings->features.erasure;
    struct redundancy_option option;
    if (code.data)
        (void)snprintf(option.text, sizeof option.text, "--erasure %u+%u", code.data, code.parity);
    else
        (void)snprintf(option.text, sizeof option.text, "--copies %u", settings->copies);
    return option;
}
