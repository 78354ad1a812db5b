/* apps.c: the modules and logbooks of the sites that were served last. */
#include "products/compute/handler/private.h"

#include "net/clock.h"

#include <stdlib.h>

enum { MODULES_MAX = 16, MODULE_BYTES_MAX = 32 << 20 };

static void drop_module(struct app *app)
{
    if (app->program) dsdn_wasm_unload(app->program);
    free(app->module);
    app->program = NULL;
    app->module = NULL;
    app->module_len = 0;
    app->refusal.code = 0;
    *app->tag = 0;
}

static struct app *longest_idle(const struct apps *apps, bool with_module)
{
    struct app *found = NULL;
    for (uint32_t i = 0; i < apps->cnt; i++) {
        struct app *app = apps->all[i];
        if (!app->has_turn && (app->module || !with_module) && (!found || app->last_turn < found->last_turn)) found = app;
    }
    return found;
}

struct app *apps_find(const struct apps *apps, const uint8_t site[32])
{
    for (uint32_t i = 0; i < apps->cnt; i++)
        if (dsdn_equal32(apps->all[i]->site, site)) return apps->all[i];
    return NULL;
}

struct app *apps_take(struct apps *apps, const uint8_t site[32])
{
    struct app *app = apps_find(apps, site);
    if (app) return app;
    if (!(app = apps->cnt < APPS_MAX ? calloc(1, sizeof *app) : longest_idle(apps, false))) return NULL;
    if (apps->cnt < APPS_MAX) apps->all[apps->cnt++] = app;
    drop_module(app);
    logbook_reset(&app->logbook, clock_time());
    memcpy(app->site, site, 32);
    return app;
}

static bool has_room(const struct apps *apps, size_t len)
{
    uint32_t cnt = 1;
    for (uint32_t i = 0; i < apps->cnt; i++) {
        cnt += apps->all[i]->module != NULL;
        len += apps->all[i]->module_len;
    }
    return cnt <= MODULES_MAX && len <= MODULE_BYTES_MAX;
}

bool apps_reserve(struct apps *apps, struct app *app, size_t len)
{
    drop_module(app);
    for (struct app *idle; !has_room(apps, len) && (idle = longest_idle(apps, true));) drop_module(idle);
    app->module = malloc(len + 1);
    app->module_len = app->module ? len : 0;
    return app->module != NULL;
}

void apps_free(struct apps *apps)
{
    for (uint32_t i = 0; i < apps->cnt; i++) {
        drop_module(apps->all[i]);
        free(apps->all[i]);
    }
}
