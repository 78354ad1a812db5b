/* recipe_python.c: finds the server or the script of a Python project. */
#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/project.h"

#define BASE     "python"
#define ASSIGNED "^(\\w+) *(:[^=]*)?= *(\\w+\\.)?"
#define FACTORY  "(create_app|make_app|get_app|create_application|get_application)"
#define LISTENS                                                                                              \
    "serve_forever|\\brun_app\\(|uvicorn\\.run\\(|\\.listen\\(|\\bstart_server\\(|^(from|import) (bottle|waitress)"

#define STREAMLIT                                                                                            \
    "streamlit run './%s' --server.port $PORT --server.address 127.0.0.1 --server.headless true --server.fileWatcherType none"

/* Gateways keep idle connections open, and one process lets the application keep state in memory. */
#define GUNICORN "gunicorn --bind 127.0.0.1:$PORT --threads 16 --keep-alive 75 --timeout 0 --access-logfile -"
#define UVICORN  "uvicorn --port $PORT --timeout-keep-alive 75"

static const struct framework {
    const char *name, *constructor;
    bool is_async;
    const char *packages[4]; /* for a project that lists none */
} frameworks[] = {{"FastAPI", "FastAPI", true, {"fastapi", "python-multipart", "jinja2"}},
                  {"Flask", "Flask", false, {"flask"}},
                  {"Django", "get_wsgi_application", false, {"django"}},
                  {"Starlette", "Starlette", true, {"starlette"}},
                  {"Quart", "Quart", true, {"quart"}},
                  {NULL, NULL, false, {NULL}}};

struct application {
    const struct framework *framework;
    const struct source *file;
    char object[RECIPE_WORD_CAP];
    bool is_factory;
};

/* ---- applications of a framework ---- */

static bool find_object(struct project *p, const char *pattern, struct application *app)
{
    app->file = recipe_search(p, BASE, pattern);
    return recipe_grep(p, app->file, pattern, app->object);
}

static bool find_application(struct project *p, const struct framework *f, struct application *app)
{
    char pattern[RECIPE_WORD_CAP];
    *app = (struct application){.framework = f};
    (void)snprintf(pattern, sizeof pattern, "\\b%s\\(", f->constructor);
    if (!recipe_search(p, BASE, pattern)) return false;
    (void)snprintf(pattern, sizeof pattern, ASSIGNED "%s\\(", f->constructor);
    if (find_object(p, pattern, app) || find_object(p, ASSIGNED FACTORY "\\(", app)) return true;
    app->is_factory = true;
    return find_object(p, "^def " FACTORY "\\(", app);
}

/* The length of the folder from which the file is imported, with its slash: the first that is no package. */
static size_t import_root_len(struct project *p, const struct source *file)
{
    char marker[FOLDER_KEY_CAP + sizeof "__init__.py"];
    bool is_relative = recipe_grep(p, file, "^from \\.", NULL);
    size_t len = (size_t)(layout_last_part(file->name) - file->name);
    for (; len; is_relative = false) {
        (void)snprintf(marker, sizeof marker, "%.*s__init__.py", (int)len, file->name);
        if (!is_relative && !sources_find(&p->sources, marker)) break;
        for (len--; len && file->name[len - 1] != '/';) len--;
    }
    return len;
}

static void module_name(const char *path, char module[FOLDER_KEY_CAP])
{
    const char *package = strstr(path, "/__init__.py");
    (void)snprintf(module, FOLDER_KEY_CAP, "%.*s", (int)((package ? package : layout_extension(path)) - path),
                   path);
    for (char *slash = module; (slash = strchr(slash, '/'));) *slash = '.';
}

static void write_line(struct project *p, const struct application *app, struct recipe *r)
{
    char module[FOLDER_KEY_CAP], root[FOLDER_KEY_CAP + RECIPE_WORD_CAP] = "";
    size_t root_len = import_root_len(p, app->file);
    bool is_async = app->framework->is_async;
    module_name(app->file->name + root_len, module);
    if (root_len)
        (void)snprintf(root, sizeof root, " %s '%.*s'", is_async ? "--app-dir" : "--pythonpath",
                       (int)root_len - 1, app->file->name);
    const char *end = !app->is_factory ? "'" : is_async ? "' --factory" : "()'";
    (void)snprintf(r->line, sizeof r->line, "python3 -m %s%s '%s:%s%s", is_async ? UVICORN : GUNICORN, root,
                   module, app->object, end);
    /* Importing a file that starts its own server would never return. */
    if (recipe_grep(p, app->file, "^(app|uvicorn)\\.run\\(", NULL)) {
        if (is_async)
            (void)snprintf(r->line, sizeof r->line, "python3 './%s'", app->file->name);
        else /* Flask then ignores the call, which might also expose its debugger */
            (void)snprintf(r->line + strlen(r->line), sizeof r->line - strlen(r->line),
                           " --env FLASK_RUN_FROM_CLI=true");
    }
    if (strcmp(r->kind, "Flask") != 0) return;
    word_list_add(&r->environment, "FLASK_APP=%s", app->file->name);
    if (recipe_search(p, BASE,
                      "instance_path|instance_relative_config|open_instance_resource|flask_sqlalchemy"))
        (void)snprintf(r->instance, sizeof r->instance, "%.*sinstance", (int)root_len, app->file->name);
    if (*r->instance) word_list_add(&r->environment, "DSDN_INSTANCE=%s", r->instance);
}

/* python_service.py does what the project's own commands do not. */
static void prepare_django(struct project *p, struct recipe *r)
{
    const struct source *manage = recipe_search(p, BASE, "^ *execute_from_command_line\\(");
    const char *release = settings_text(&p->settings, SETTING_RELEASE)
                              ? settings_text(&p->settings, SETTING_RELEASE)
                              : p->procfile.release;
    bool migrates = strstr(r->line, " migrate") || (release && strstr(release, " migrate")),
         collects = strstr(r->line, " collectstatic");
    if (manage && !(migrates && collects))
        (void)snprintf(r->prelude, sizeof r->prelude, "python3 -m dsdn_service '%s'%s%s; ", manage->name,
                       migrates ? "" : " migrate", collects ? "" : " collectstatic");
}

/* ---- packages ---- */

/* pyproject.toml may name a package only for development, so that file does not count. */
static void require(struct project *p, const char *package, struct recipe *r)
{
    char pattern[RECIPE_WORD_CAP];
    (void)snprintf(pattern, sizeof pattern, "^[%c%c]%s([^-_.a-zA-Z0-9]|$)", *package, *package - 'a' + 'A',
                   package + 1);
    if (!recipe_grep(p, sources_find(&p->sources, "requirements.txt"), pattern, NULL))
        word_list_add(&r->packages, "%s", package);
}

/* What the frameworks' tutorials install by hand.  No other import is taken for the name of a package,
 * because anybody could have registered that name. */
static void add_companions(struct project *p, struct recipe *r)
{
    static const char *const companions[][2] = {{"sqlmodel", "sqlmodel"},
                                                {"sqlalchemy", "sqlalchemy"},
                                                {"pydantic_settings", "pydantic-settings"},
                                                {"jwt", "pyjwt"},
                                                {"pwdlib", "pwdlib[argon2]"},
                                                {"yaml", "pyyaml"},
                                                {"dotenv", "python-dotenv"},
                                                {"httpx", "httpx"},
                                                {"requests", "requests"},
                                                {"flask_sqlalchemy", "flask-sqlalchemy"},
                                                {"flask_login", "flask-login"},
                                                {"flask_wtf", "flask-wtf"},
                                                {"flask_cors", "flask-cors"},
                                                {"wtforms", "wtforms"}};
    char pattern[RECIPE_WORD_CAP];
    for (size_t i = 0; i < sizeof companions / sizeof *companions; i++) {
        (void)snprintf(pattern, sizeof pattern, "^\\s*(from|import) (\\w+, *)*%s\\b", companions[i][0]);
        if (recipe_search(p, BASE, pattern)) word_list_add(&r->packages, "%s", companions[i][1]);
    }
    if (recipe_search(p, BASE, "\\bEmailStr\\b")) word_list_add(&r->packages, "email-validator");
}

static void add_packages(struct project *p, const struct framework *f, bool lists_packages, struct recipe *r)
{
    for (size_t i = 0; f->packages[i] && (!i || !lists_packages); i++) require(p, f->packages[i], r);
    if (f->name && !lists_packages) add_companions(p, r);
    if (strcmp(r->kind, "Django") == 0 && recipe_search(p, BASE, "django\\.contrib\\.staticfiles"))
        require(p, "whitenoise", r);
    if (strstr(r->line, "fastapi run")) word_list_add(&r->packages, "fastapi[standard]");
    if (strstr(r->line, "gunicorn")) require(p, "gunicorn", r);
    if (strstr(r->line, "uvicorn") || (f->is_async && recipe_search(p, BASE, "uvicorn\\.run\\(")))
        require(p, "uvicorn", r);
    if (f->is_async && recipe_search(p, BASE, "[wW]eb[sS]ocket")) require(p, "websockets", r);
}

/* ---- scripts ---- */

static const struct source *find_script(struct project *p)
{
    static const char *const usual[] = {"main.py", "__main__.py", "app.py", NULL};
    static const char *const tools[] = {"setup.py",   "conf.py",        "conftest.py",
                                        "noxfile.py", "pelicanconf.py", NULL};
    const struct source *only = NULL, *guarded = NULL;
    size_t cnt = 0, guarded_cnt = 0;
    for (const char *const *name = usual; *name; name++)
        if ((only = sources_find(&p->sources, *name))) return only;
    for (size_t i = 0; i < p->sources.cnt; i++) {
        const struct source *file = &p->sources.files[i];
        if (strpbrk(file->name, "/'") || strcmp(layout_extension(file->name), ".py") != 0 ||
            !recipe_includes(file) || layout_is_one_of(file->name, tools) ||
            strncmp(file->name, "test_", strlen("test_")) == 0)
            continue;
        if (!cnt++) only = file;
        if (recipe_grep(p, file, "^if __name__", NULL) && !guarded_cnt++) guarded = file;
    }
    return cnt == 1 ? only : guarded_cnt == 1 ? guarded : NULL;
}

/* A dashboard beside a program is not the project's purpose, so only the main script counts. */
static bool describe_dashboard(struct project *p, const struct source *script, struct recipe *r)
{
    static const char *const kinds[][3] = {{"Streamlit", "streamlit", "^(import|from) streamlit\\b"},
                                           {"Gradio", "gradio", "^(import|from) gradio\\b"},
                                           {"Dash", "dash", "^(import|from) dash\\b"},
                                           {"NiceGUI", "nicegui", "^(import|from) nicegui\\b"}};
    if (!script) script = sources_find(&p->sources, "streamlit_app.py");
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const struct source *file = script ? script : recipe_search(p, BASE, kinds[i][2]);
        if (!recipe_grep(p, file, kinds[i][2], NULL)) continue;
        (void)snprintf(r->line, sizeof r->line, i ? "python3 './%s'" : "python3 -m " STREAMLIT, file->name);
        require(p, kinds[i][1], r);
        r->kind = kinds[i][0];
        return r->serves = true;
    }
    return false;
}

static void describe_script(struct project *p, struct recipe *r)
{
    const struct source *server = recipe_search(p, BASE, LISTENS), *script = find_script(p);
    if (p->intent.type != INTENT_BATCH && p->intent.type != INTENT_AI && !server &&
        describe_dashboard(p, script, r))
        return;
    if (server && (!script || (!strchr(server->name, '/') && strcmp(script->name, "main.py") != 0)))
        script = server;
    r->serves = server != NULL;
    if (script) (void)snprintf(r->line, sizeof r->line, "python3 './%s'", script->name);
}

void recipe_of_python(struct project *p, const char *line, struct recipe *r)
{
    bool lists_packages =
        sources_find(&p->sources, "requirements.txt") || sources_find(&p->sources, "pyproject.toml") ||
        sources_find(&p->sources, "Pipfile.lock") || sources_find(&p->sources, "pylock.toml");
    const struct framework *f = frameworks;
    struct application app;
    if (!lists_packages && !recipe_search(p, BASE, "^") && !(line && strstr(line, BASE))) return;
    while (f->name && !find_application(p, f, &app)) f++;
    *r = (struct recipe){.base = BASE, .kind = f->name ? f->name : "Python", .serves = f->name != NULL};
    if (f->name && p->intent.type != INTENT_BATCH)
        write_line(p, &app, r);
    else
        describe_script(p, r);
    if (line) (void)snprintf(r->line, sizeof r->line, "%s", line);
    if (strcmp(r->kind, "Django") == 0 && p->intent.type != INTENT_BATCH) prepare_django(p, r);
    r->has_routes =
        f->name &&
        recipe_search(p, BASE, "^ *@\\w+\\.((route|get|websocket)\\(./\\w|(post|put|delete)\\()|urlpatterns");
    add_packages(p, f, lists_packages, r);
}
