/* tunnel.c: a connection that has switched to a protocol which the server does not read. */
#include "net/private.h"
#include "net/proxying.h"

static void on_upgrade(void *self, struct MHD_Connection *mhd, void *context, const char *early,
                       size_t early_len, MHD_socket fd, struct MHD_UpgradeResponseHandle *upgraded)
{
    struct request *r = self;
    (void)mhd, (void)context;
    r->upgraded = upgraded;
    connection_phase(r->connection, PHASE_TUNNEL);
    if (r->dropped)
        tunnel_end(r);
    else
        r->tunnel->opened(&r->open, fd, early, early_len);
}

void tunnel_end(struct request *r)
{
    struct MHD_UpgradeResponseHandle *upgraded = r->upgraded;
    if (!upgraded) return;
    r->upgraded = NULL;
    r->tunnel->closing(&r->open);
    MHD_upgrade_action(upgraded, MHD_UPGRADE_ACTION_CLOSE);
    server_again(r->open.server);
}

void dsdn_answer_tunnel(struct dsdn_request *open, const struct dsdn_tunnel_use *use)
{
    struct request *r = (struct request *)open;
    r->tunnel = use;
    request_answer(r, 101, NULL, MHD_create_response_for_upgrade(on_upgrade, r));
}
