#include "products/network/coordinator/genesis_approvers.h"

#include "views/reports/consent.h"

#include <stdio.h>

int genesis_add_approvers(const struct genesis_options *o, struct dsdn_ev_genesis_declared *g,
                          struct dsdn_buffer *profile, struct dsdn_error *error)
{
    const struct approver_candidates from = {g->founder_keys, g->coordinator, nullptr, o->key};
    struct dsdn_approvers approvers;
    char key_file[PATH_MAX], terms[CONSENT_TEXT_LEN], text[1024];
    int rc = approver_options_choose(&o->approvers, &from, &approvers, key_file, error);
    if (!rc) rc = dsdn_approvers_found(&approvers, g, profile, error);
    if (rc || !o->notice) return rc;
    (void)snprintf(text, sizeof text, "new rules will need %s", consent_terms_text(&approvers, terms));
    o->notice(o->self, false, text);
    (void)snprintf(text, sizeof text, APPROVER_KEY_ADVICE, key_file);
    if (*key_file) o->notice(o->self, true, text);
    return DSDN_OK;
}
