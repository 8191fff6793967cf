#include "iam/html.h"

#include "api/value.h"
#include "base/encode.h"
#include "iam/calls.h"

#define TARGET_BYTES_MAX 1024

static const char head[] =
	"<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
	"<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
	"<title>Log in to Paddock</title>\n<style>\n"
	":root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }\n"
	"main { max-width: 22rem; margin: 12vh auto; padding: 0 1rem }\n"
	"h1 { font-size: 1.5rem }\n"
	"input, button, .button, textarea { display: block; box-sizing: border-box; width: 100%;\n"
	"  margin: .25rem 0 1rem; padding: .5rem; font: inherit;\n"
	"  border: 1px solid GrayText; border-radius: 6px }\n"
	"button { background: #1f6feb; border-color: #1f6feb; color: white; cursor: pointer }\n"
	".button { color: inherit; text-align: center; text-decoration: none }\n"
	"textarea { font: 12px monospace; word-break: break-all }\n"
	"[role=alert] { border-left: 4px solid #d1242f; padding-left: .75rem }\n"
	"</style>\n<main>\n";
static const char foot[] = "</main>\n</html>\n";

/* Appends `before`, the escaped text, and `after`. */
static void add(struct pk_buf *out, const char *before, const char *text, const char *after)
{
	pk_buf_add_str(out, before);
	for (; *text != '\0'; text++) {
		if (strchr("<>&\"'", *text) != NULL)
			pk_buf_printf(out, "&#%d;", *text);
		else
			pk_buf_add(out, text, 1);
	}
	pk_buf_add_str(out, after);
}

const char *html_safe_target(const char *next)
{
	if (next == NULL || next[0] != '/' || next[1] == '/' || strlen(next) > TARGET_BYTES_MAX)
		return "/";
	/* A browser drops tabs and reads a backslash as a slash, which could make "//host" of a path. */
	for (const char *at = next; *at != '\0'; at++)
		if ((uint8_t)*at <= ' ' || (uint8_t)*at >= 0x7f || *at == '\\')
			return "/";
	return next;
}

void html_login(const json_t *providers, const char *next, const char *user, const char *problem,
		struct pk_buf *out)
{
	const char *name;
	json_t *provider;

	pk_buf_printf(out, "%s<h1>Log in to Paddock</h1>\n", head);
	if (problem != NULL)
		add(out, "<p role=\"alert\">", problem, "</p>\n");
	json_object_foreach ((json_t *)(uintptr_t)providers, name, provider) {
		add(out,
		    "<a class=\"button\" href=\"" IAM_PREFIX "/auth/login?oidc-provider=", name,
		    "&amp;target=");
		pk_percent_encode(html_safe_target(next), PK_PERCENT_UNRESERVED, out);
		add(out, "\">Log in with ", value_text_or(provider, "description", name), "</a>\n");
	}
	pk_buf_add_str(out, "<form method=\"post\" action=\"" LOGIN_PAGE_PATH "\">\n");
	add(out, "<input type=\"hidden\" name=\"next\" value=\"", html_safe_target(next), "\">\n");
	add(out, "<label>User <input name=\"uid\" value=\"", user != NULL ? user : "",
	    "\" autocomplete=\"username\" autocapitalize=\"none\" required autofocus></label>\n");
	pk_buf_printf(out,
		      "<label>Password <input name=\"password\" type=\"password\" "
		      "autocomplete=\"current-password\" required></label>\n"
		      "<button>Log in</button>\n</form>\n%s",
		      foot);
}

void html_token(const char *user, const char *token, struct pk_buf *out)
{
	pk_buf_add_str(out, head);
	add(out, "<h1>You are ", user, "</h1>\n");
	add(out,
	    "<label>Paste this token into your own command line. Give it to nobody else.\n"
	    "<textarea id=\"token\" rows=\"18\" readonly>",
	    token, "</textarea></label>\n");
	pk_buf_add_str(out, foot);
}

void html_failure(const char *problem, struct pk_buf *out)
{
	pk_buf_printf(out, "%s<h1>The login has failed</h1>\n", head);
	add(out, "<p role=\"alert\">", problem, "</p>\n");
	pk_buf_printf(out, "<a class=\"button\" href=\"" LOGIN_PAGE_PATH "\">Try again</a>\n%s",
		      foot);
}
