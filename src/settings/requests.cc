#include "settings/requests.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "acl/node_user.h"
#include "base/quoting.h"
#include "base/text.h"
#include "executor/waits/reply_gate.h"
#include "peer/login.h"

namespace cobnut {

void defer_to_keeper(Context& cx, Args args, SettingsJob job) {
  if (cx.client.never_waits || cx.server.settings.keeper == nullptr) {
    return cx.reply.error(
        "ERR " + to_upper(cx.spec.name) +
        " has to wait for the disk or the group, so it cannot be part of a transaction");
  }
  SettingsKeeper& keeper = *cx.server.settings.keeper;
  const auto deferred = std::make_shared<DeferredReply>(cx, args);
  cx.session->waits_by_choice = false;
  deferred->home().requests.begin_wait(*cx.session, WaitKind::kDisk);
  const auto answer = [deferred](Result<DeferredReply::Write> done, bool is_new_version) {
    deferred->post([&home = deferred->home(), &session = deferred->session(), is_new_version,
                    done = std::move(done)](Reply& reply) mutable {
      done.ok() ? (*done)(reply) : reply.error(done.error());
      // The reply waits until the synchronous replicas have the new settings version (I55).
      if (is_new_version && home.server.cluster.group != nullptr &&
          !home.server.replication.is_replica.load())
        need_all_changes(session, home.server, kAwaitsBackups);
      if (session.info().has_new_rights()) home.server.users.review(session);
    });
  };
  const SettingsAsker asker{cx.client.id, cx.session->info().local};
  const Status posted = keeper.post([&keeper, asker, answer, job = std::move(job)] {
    const SettingsVersion before = keeper.ledger().version();
    Result<DeferredReply::Write> done = job(keeper, asker);
    const bool is_new_version = done.ok() && keeper.ledger().version() != before;
    if (is_new_version) keeper.note_settings_in_data(true);
    answer(std::move(done), is_new_version);
  });
  if (!posted.ok()) answer(Error{posted.error()}, false);
}

void keep_in_force(Context& cx, const std::set<SettingName>& names) {
  SettingsKeeper* const keeper = cx.server.settings.keeper;
  if (keeper == nullptr || !keeper->note_change(names, cx.server.options.current())) return;
  const bool are_options = std::ranges::all_of(
      names, [](const SettingName& name) { return name.kind == SettingKind::kOption; });
  cx.session->reply_needs.add_settings(are_options ? ReplyNeeds::Settings::kTried
                                                   : ReplyNeeds::Settings::kSaved);
}

void share_change(Context& cx, Args args, SettingsKeeper::Edit edit, DeferredReply::Write then) {
  if (!then) then = [](Reply& reply) { reply.ok(); };
  defer_to_keeper(
      cx, args,
      [edit = std::move(edit), then = std::move(then)](
          SettingsKeeper& keeper, const SettingsAsker& asker) -> Result<DeferredReply::Write> {
        RETURN_IF_ERROR(keeper.change(edit, asker));
        return then;
      });
}

// Applies ACL LOAD to `draft`, and returns the affected users. A user whose line was edited is
// included even if its rules stay the same, so that the edit no longer counts as pending.
Result<std::set<SettingName>> take_loaded_users(Server& server, const acl::UserList& loaded,
                                                SettingsDraft& draft) {
  const Configuration adopted = server.settings.keeper->files().adopted();
  const SettingValues in_force = values_of(draft.options, draft.users);
  const std::string implied_default = acl::User::initial(draft.options.requirepass).text();
  SettingValues changes;
  for (const auto& [user_name, user] : draft.users) {
    if (!loaded.contains(user_name)) changes[{SettingKind::kUser, user_name}] = std::nullopt;
  }
  for (const auto& [user_name, user] : loaded) {
    const SettingName name{SettingKind::kUser, user_name};
    const SettingValue before = value_in(adopted.values, name), edited = user->text();
    if (edited == before || (adopted.sets_only_password(name) && edited == implied_default))
      continue;
    changes[name] = value_after_edit(name, before, edited, value_in(in_force, name));
  }
  RETURN_IF_ERROR(draft.take(changes, server.users.rule_context(draft.options)));
  std::set<SettingName> names;
  for (const auto& [name, value] : changes) names.insert(name);
  return names;
}

void note_files_in_force(Server& server, const Options& options, const acl::UserList& users) {
  if (server.settings.keeper == nullptr) return;
  server.settings.keeper->files().adopt_equal(values_of(options, users));
  // An empty job wakes the keeper's thread, which then updates settings.kept for the adopted edits.
  if (keeps_settings(server)) static_cast<void>(server.settings.keeper->post([] {}));
}

void answer_member(Context& cx, Args args) {
  // Any user with +psync can log in as a node, but it must not get to change the other users.
  const acl::UserPointer& user = cx.session->info().user;
  if (user == nullptr || user->name() != acl::kNodeUser ||
      (user->login_name() != acl::kNodeUser &&
       user->login_name() != login_at_nodes(cx.server.options.current()).user())) {
    return cx.reply.error(
        "NOPERM only a member that has proved the group's secret, or the password of this member's "
        "masteruser, may send this");
  }
  if (!shares_settings(cx.server)) return cx.reply.error("ERR it needs keep-settings yes");
  if (args[1] == kGetSettings)
    return cx.reply.simple(
        in_quotes(cx.server.settings.keeper->ledger().kept().shared_part().text()));
  if (args[1] != kCheckSettings && args[1] != kPutSettings) return cx.reply.error(err::kSyntax);
  const auto job = [checks = args[1] == kCheckSettings, text = std::string(args[2]),
                    has_secret = user->login_name() == acl::kNodeUser](
                       SettingsKeeper& keeper,
                       const SettingsAsker&) -> Result<DeferredReply::Write> {
    if (checks) {
      RETURN_IF_ERROR(keeper.sharing().answer_check(text));
      return DeferredReply::Write([](Reply& reply) { reply.ok(); });
    }
    Result<SettingsVersion> saved = keeper.sharing().answer_put(text, has_secret);
    RETURN_IF_ERROR(saved);
    return DeferredReply::Write([version = saved->text()](Reply& reply) { reply.simple(version); });
  };
  defer_to_keeper(cx, args, job);
}

}  // namespace cobnut
