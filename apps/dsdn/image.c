/* image.c: `image`: lists and publishes the bases and machines of a catalog. */
#include "apps/dsdn/image_build.h"

#include "products/compute/client/catalog/publish.h"
#include "products/compute/client/deploy/outgoing.h"
#include "client/money/rent.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "views/address.h"

#include <stdlib.h>

enum { ENTRIES_MAX = 16 };

/* ---- list ---- */

static void tell_files(const struct dsdn *a, const char *name, const struct dsdn_layer *files, uint32_t cnt,
                       const char *remark, struct dsdn_error *fault)
{
    unsigned long long bytes = 0;
    bool usable = true;
    char hash[17];
    for (uint32_t i = 0; i < cnt; i++) {
        bytes += files[i].size;
        usable = usable && !client_layer_check(a, &files[i], name, fault);
    }
    dsdn_hex_encode(files[cnt - 1].hash, 8, hash);
    say_line("%-14s %s %5llu MiB  %s", name, hash, (bytes + (1u << 20) - 1) >> 20,
             usable ? remark : spoken("unavailable"));
}

static int tell_catalog(const struct image_source *source, const uint8_t publisher[32],
                        struct dsdn_error *error)
{
    const struct dsdn_catalog *c = source->catalog;
    const struct dsdn *a = source->client;
    struct dsdn_error fault = DSDN_ERROR_INIT;
    char key[65], name[32];
    dsdn_hex_encode(publisher, 32, key);
    say_line(spoken("publisher      %s"), key);
    client_describe_id(answer_details(), "publisher", publisher);
    dsdn_catalog_describe(c, answer_details());
    for (const struct dsdn_catalog_base *b = c->bases; b < c->bases + c->base_cnt; b++)
        tell_files(a, b->name, b->layers, b->layer_cnt, b->platform, &fault);
    for (const struct dsdn_catalog_machine *m = c->machines; m < c->machines + c->machine_cnt; m++) {
        bool current = m == dsdn_catalog_newest_machine(c, DSDN_MACHINE_VERSION, m->memory_mib);
        (void)snprintf(name, sizeof name, "machine-%u", m->memory_mib);
        tell_files(a, name, &m->file, 1, current ? "" : spoken("for earlier runs or other releases"),
                   current ? &fault : NULL);
    }
    if (!c->base_cnt && !c->machine_cnt)
        agent_info(
            a, "%s",
            catalog_is_automatic(source, publisher)
                ? spoken("nothing is published yet; on this network that happens when it is first needed")
                : spoken("this account has published nothing"));
    return fault.code ? client_fail(error, &fault) : DSDN_OK;
}

static int list(struct image_source *source, struct dsdn_error *error)
{
    uint8_t publisher[32];
    int rc = agent_begin_light(source->client, AGENT_READS, error);
    if (!rc) rc = image_source_publisher(source, publisher, error);
    if (rc || (rc = image_source_read(source, publisher, error))) return rc;
    (void)dsdn_catalog_follow(follower_state(&source->client->follower), publisher, dsdn_catalog_delegation,
                              publisher);
    return tell_catalog(source, publisher, error);
}

/* ---- publish ---- */

struct built {
    struct catalog_entry entries[ENTRIES_MAX];
    struct local_image images[ENTRIES_MAX]; /* a machine is the first layer */
    size_t cnt;
};

/* `reference` NULL: the name is one that `image build` knows. */
static int build(struct image_builder *builder, const char *name, const char *reference, struct built *b,
                 struct dsdn_error *error)
{
    uint32_t memory_mib = image_machine_memory(name);
    struct local_image *image = &b->images[b->cnt];
    b->entries[b->cnt++] = memory_mib ? (struct catalog_entry){.machine = image->layers}
                                      : (struct catalog_entry){.name = name, .base = image};
    if (!dsdn_catalog_is_name(name) || (memory_mib && reference))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "\"%.80s\" cannot name a base: use up to 63 lower-case letters, digits, dots and hyphens", name);
    if (reference) return local_image_of_reference(builder, reference, image, error);
    return memory_mib ? local_machine(builder, memory_mib, image->layers, error)
                      : local_base(builder, name, image, error);
}

static bool names_own_image(const char *const *names, size_t cnt)
{
    return cnt == 2 && local_image_is_reference(names[1]);
}

static int build_all(struct image_builder *builder, const char *const *names, size_t cnt, struct built *b,
                     struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (names_own_image(names, cnt)) return build(builder, names[0], names[1], b, error);
    for (size_t i = 0; !rc && i < cnt; i++) rc = build(builder, names[i], NULL, b, error);
    if (cnt) return rc;
    for (const char *const *name = image_build_names; !rc && *name; name++)
        rc = build(builder, *name, NULL, b, error);
    return rc;
}

static void tell_readers(struct session *s)
{
    const struct dsdn *a = s->client;
    uint8_t usual[32] = {0};
    char key[65];
    if (dsdn_catalog_default_publisher(&a->follower.genesis, follower_state(&a->follower), usual))
        (void)dsdn_catalog_follow(session_state(s), usual, dsdn_catalog_delegation, usual);
    dsdn_hex_encode(s->owner, 32, key);
    if (!dsdn_equal32(usual, s->owner))
        agent_info(
            a,
            spoken(
                "you are not the network's publisher: runs need --base %s/NAME, and nodes load your machines only with --image-publisher"),
            key);
    if (!client_rent_renews(a, s->owner))
        agent_warn(
            a, "%s",
            spoken(
                "warning: your rent does not renew, and every run on these files fails once it ends; see `dsdn rent auto on`"));
    print_deletion_date(s, s->owner);
}

static int publish(struct session *s, struct image_source *source, const struct cli_arguments *arguments,
                   struct dsdn_error *error)
{
    const struct layer_terms terms = {.copies = (uint32_t)s->options->copies,
                                      .days = (uint32_t)s->options->days};
    struct built *b = calloc(1, sizeof *b);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of bases");
    int rc = build_all(&source->builder, arguments->items + 1, arguments->cnt - 1, b, error);
    if (!rc && names_own_image(arguments->items + 1, arguments->cnt - 1))
        rc = outgoing_check_base(s->client, b->images, s->options->force, error);
    if (!rc) rc = agent_begin(s->client, AGENT_WRITES, error);
    if (!rc) rc = catalog_publish(source, b->entries, b->cnt, &terms, error);
    for (size_t i = 0; i < b->cnt; i++) local_image_free(&b->images[i]);
    free(b);
    if (rc) return rc;
    tell_readers(s);
    return tell_catalog(source, s->owner, error);
}

static struct {
    const char *llama_folder, *request, *approver;
} own;

static int delegate(struct session *s, const char *text, struct dsdn_error *error)
{
    uint8_t key[32];
    struct catalog_signer signer = {.request = own.request};
    if (!own.request != !own.approver) return dsdn_fail(error, DSDN_E_USAGE, "--request and --approver belong together");
    int rc = address_parse("the publisher", text, key, error);
    if (!rc && own.request) rc = address_parse("--approver", own.approver, signer.key, error);
    if (rc || (rc = catalog_delegate(s->client, own.request ? &signer : NULL, key, error))) return rc;
    client_describe_id(answer_details(), "publisher", key);
    if (own.request) say_line("%s", spoken("wrote the request; sign it with `dsdn approve`, and submit it with `dsdn send`"));
else     say_line(spoken("publisher      %s"), text);
    return DSDN_OK;
}

static int command_image(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *verb = arguments->items[0];
    bool lists = strcmp(verb, "list") == 0 && arguments->cnt == 1,
         delegates = strcmp(verb, "delegate") == 0 && arguments->cnt == 2;
    struct named_image n;
    struct session s;
    if (strcmp(verb, "build") == 0)
        return image_build(options, own.llama_folder, arguments->items + 1, arguments->cnt - 1, error);
    if (strcmp(verb, "export") == 0 && arguments->cnt == 3)
        return image_export(options, arguments->items[1], arguments->items[2], error);
    if (!lists && !delegates && strcmp(verb, "publish") != 0)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "expected image list, build [NAME...], export NAME IMAGE, publish [NAME...] or delegate KEY");
    int rc = session_open(&s, options, error);
    if (rc || delegates) return session_close(&s, rc ? rc : delegate(&s, arguments->items[1], error));
    rc = named_image_open(&n, options, &s.client->options, s.client, NULL, error);
    if (!rc) rc = lists ? list(&n.source, error) : publish(&s, &n.source, arguments, error);
    return session_close(&s, named_image_close(&n, rc));
}

/* ---- the command line ---- */

static const struct cli_option build_options[] = {
    {"refresh", 0, CLI_FLAG, NULL, AT(image.refresh), .doc = "build again with the newest packages"},
    {"force", 0, CLI_FLAG, NULL, AT(force), .doc = "publish an image that has a secret of .env"},
    {"llama", 0, CLI_TEXT, "DIR", CLI_OWN(own, llama_folder), .words = "DIR",
     .doc = "make the base llama from this build of llama.cpp (default: conda-forge's)"},
    {"local", 0, CLI_FLAG, NULL, AT(local), .doc = "export the base of your cache, not the network's"},
    {"request", 0, CLI_TEXT, "FILE", CLI_OWN(own, request), .words = "FILE", .doc = "write a request that --approver signs offline with `dsdn approve`"},
    {"approver", 0, CLI_TEXT, "KEY", CLI_OWN(own, approver), .doc = "public key of the account that delegates"},
    {.name = NULL}};

static const struct cli_scope image_scopes[] = {
    {.options = "--refresh", .only_with = "build publish"},
    {.options = "--request --approver", .only_with = "delegate"},
    {.options = "--llama", .only_with = "build"},
    {.options = "--local", .only_with = "build export"},
    {.options = "--copies --days --force", .only_with = "publish"},
    {.options = "--gas-price --wait", .only_with = "publish delegate"},
    {.options = NULL}};

const struct cli_command image_command = {
    .name = "image",
    .least = 1,
    .most = ENTRIES_MAX,
    .usage = "image list [--image-publisher KEY]\n"
             "image build [NAME|SCRIPT|IMAGE...] [--refresh]\n"
             "image export NAME IMAGE [--local]\n"
             "image publish [NAME...]\n"
             "image publish NAME docker://IMAGE\n"
             "image delegate KEY [--request FILE --approver KEY]",
    .doc =
        "Manages the bases that scripts and images build on, and the machines of exact runs.  `list` shows the network's catalog, and\n"
        "fails if a file of it is unavailable.  `publish` builds them, stores them as your public files, and adds them to your own\n"
        "catalog; with an image, it makes a base of that.  `delegate` lets another account publish in your place.\n"
        "`build` only fills your cache; the names are python, node, wasi, llama, machine-512 and machine-2048.  `export` writes a base\n"
        "as a container image that you can extend, such as oci:FOLDER:TAG or docker-archive:FILE:NAME.",
    .own = &own,
    .options = {build_options, publisher_option, copies_option, days_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = image_scopes,
    .run = command_image,
};
