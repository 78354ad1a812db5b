#include "apps/dsdn/image_build.h"

#include "products/compute/client/images/javascript.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "views/amounts.h"

/* llama is last, because it alone needs more than Debian. */
const char *const image_build_names[] = {"python",       "node",  "wasi", "machine-512",
                                         "machine-2048", "llama", NULL};

uint32_t image_machine_memory(const char *name)
{
    if (strcmp(name, "machine-512") == 0) return DSDN_MACHINE_SMALL_MIB;
    return strcmp(name, "machine-2048") == 0 ? DSDN_MACHINE_LARGE_MIB : 0;
}

static void tell_image(const char *name, const struct local_image *image)
{
    struct dsdn_text *t = answer_item("images");
    client_describe_name(t, "name", name);
    dsdn_text_member_string(t, "platform", image->platform);
    dsdn_text_key(t, "layers");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < image->layer_cnt; i++) {
        const struct local_layer *layer = &image->layers[i];
        const bool of_base = i < image->base_layer_cnt;
        char hash[17], size[AMOUNT_TEXT_LEN];
        dsdn_hex_encode(layer->hash, 8, hash);
        say_line("%-14s %s %10s  %s", of_base ? image->base : name, hash, size_text(layer->size, size),
                 of_base ? image->platform : "");
        dsdn_text_open(t, '{');
        client_describe_id(t, "hash", layer->hash);
        dsdn_text_member_u64(t, "size", layer->size);
        client_describe_name(t, "file", layer->path);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static int make_image(struct image_builder *b, const char *name, struct local_image *image,
                      struct dsdn_error *error)
{
    if (local_image_is_reference(name)) return local_image_of_reference(b, name, image, error);
    if (javascript_is_script(name)) return local_image_of_javascript(b, name, image, error);
    if (local_image_is_script(name)) return local_image_of_script(b, name, NULL, image, error);
    if (!image_machine_memory(name)) return local_base(b, name, image, error);
    *image = (struct local_image){.layer_cnt = 1};
    return local_machine(b, image_machine_memory(name), image->layers, error);
}

static bool is_among(const char *name, const char *const *names, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++)
        if (strcmp(name, names[i]) == 0) return true;
    return false;
}

int image_build(const struct options *o, const char *llama_folder, const char *const *names, size_t cnt,
                struct dsdn_error *error)
{
    const size_t known_cnt = sizeof image_build_names / sizeof *image_build_names - 1;
    if (!cnt) {
        names = image_build_names;
        cnt = known_cnt;
    }
    for (size_t i = 0; i < cnt; i++)
        if (!is_among(names[i], image_build_names, known_cnt) && !names_image(names[i]))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "cannot build \"%.100s\"; name python, node, wasi, llama, machine-512, machine-2048, a script or an image",
                names[i]);
    if (llama_folder && !is_among("llama", names, cnt))
        return dsdn_fail(error, DSDN_E_USAGE, "--llama applies only to the base llama");

    struct session s;
    struct dsdn_options callbacks;
    struct image_builder builder = {
        .options = &callbacks, .llama_folder = llama_folder, .refresh = o->image.refresh};
    int rc = session_options(&s, o, &callbacks, error);
    for (size_t i = 0; !rc && i < cnt; i++) {
        struct local_image image;
        rc = make_image(&builder, names[i], &image, error);
        if (!rc) tell_image(names[i], &image);
        local_image_free(&image);
    }
    image_builder_close(&builder);
    return rc;
}

/* ---- export ---- */

static int export_from(const struct options *o, const struct dsdn_options *callbacks, struct dsdn *client,
                       const char *name, const char *reference, struct dsdn_error *error)
{
    struct named_image n;
    int rc = named_image_open(&n, o, callbacks, client, NULL, error);
    if (!rc) rc = local_base_export(&n.source.builder, name, reference, error);
    if (!rc) {
        client_describe_name(answer_details(), "image", reference);
        say_line("%s", reference);
    }
    return named_image_close(&n, rc);
}

int image_export(const struct options *o, const char *name, const char *reference, struct dsdn_error *error)
{
    struct session s;
    struct dsdn_options callbacks;
    if (o->local) {
        const int rc = session_options(&s, o, &callbacks, error);
        return rc ? rc : export_from(o, &callbacks, NULL, name, reference, error);
    }
    const int rc = session_open(&s, o, error);
    if (rc) answer_warn("with --local, the base of your own cache is exported, which needs no network");
    return session_close(&s, rc ? rc : export_from(o, &s.client->options, s.client, name, reference, error));
}
