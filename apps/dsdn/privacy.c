#include "apps/dsdn/privacy.h"

#include "apps/cli/confirm.h"
#include "apps/dsdn/answer.h"

static bool ask(const char *question)
{
    (void)fprintf(stderr, "%s [y/N] ", question);
    return cli_agrees();
}

struct privacy privacy_of(const struct options *o, const struct cli_list *on)
{
    return (struct privacy){.on = on->items, .on_cnt = on->cnt, .ask = cli_can_ask() && !o->yes ? ask : NULL};
}

void privacy_describe(const struct privacy *p)
{
    client_privacy_describe(answer_details(), p);
}
