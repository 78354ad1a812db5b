#include "client/files/old_ids.h"

#include "sinks/exec/wasi/initialize.h"

struct speaker {
    report_words *words;
};

bool client_ids_are_old(const struct dsdn_options *client)
{
    return client->use_environment && ids_variable_is_old();
}

/* ---- files ---- */

bool client_ids_fix_layout(const struct dsdn *a, const struct dsdn_put_options *put)
{
    return put->is_public && !a->as_work_account && client_ids_are_old(&a->options);
}

void client_ids_tell_of_file(const struct dsdn *a, const struct dsdn_put_options *put, uint32_t layout)
{
    struct dsdn_file file = {.size = put->size, .erasure = client_quote_erasure(put)};
    if (!put->is_public || dsdn_file_cut_as(&file, layout, NULL) || !file.large) return;
    agent_info(a, "%s", TR(a, "its large chunks change the file's ID; --ids 0.1.0 gives the old one"));
}

/* ---- programs ---- */

bool client_ids_skip_initializers(const struct dsdn_options *client, struct dsdn_view module)
{
    const struct speaker *s = &(struct speaker){client->translate};
    const char *name = dsdn_wasm_uncalled_initializer(module);
    bool skips = client_ids_are_old(client);
    if (name && skips)
        client_notice(client, DSDN_NOTICE_WARNING, TR(s, "warning: with --ids 0.1.0, %s is not called"),
                      name);
    else if (name)
        client_notice(client, DSDN_NOTICE_INFO,
                      TR(s, "calling %s changes the program's hash; --ids 0.1.0 gives the old one"), name);
    return skips;
}

bool client_ids_allow_large(const struct dsdn_options *client)
{
    const struct speaker *s = &(struct speaker){client->translate};
    if (client_ids_are_old(client)) return false;
    client_notice(client, DSDN_NOTICE_INFO, "%s",
                  TR(s, "--memory changes the program's hash; --ids 0.1.0 gives the old one"));
    return true;
}
