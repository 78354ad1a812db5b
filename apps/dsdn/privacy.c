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
    return (struct privacy){
        .on = on->items, .on_cnt = on->cnt, .accepted = o->yes, .ask = cli_can_ask() ? ask : NULL};
}

void privacy_describe(const struct privacy *p)
{
    struct dsdn_text *t = answer_details();
    if (!p->readers.cnt) return;
    dsdn_text_key(t, "readers");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < p->readers.cnt; i++) dsdn_text_hex(t, p->readers.ids[i], 32);
    dsdn_text_close(t, ']');
}
