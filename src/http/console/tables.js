// The tables of slow commands and of clients. now.json has their rows only if their view has asked for it.

import {element, fill, meter, note, subtitle, table} from "./dom.js";
import * as format from "./format.js";
import {most} from "./samples.js";

const nameOf = ({address, name, peer}) => [address, name, peer && `(${peer})`].filter(Boolean).join(" ");

export function showSlowCommands(section, {slow, server}) {
  if (!slow) return;
  const limit = format.nanoseconds(server.slowUs * 1000);
  subtitle(section, server.slowUs < 0 ? "" : `above ${limit}, newest first`);
  if (slow.length === 0)
    return fill(section, note(server.slowUs < 0 ? "slowlog-log-slower-than is off." : "No command took so long."));
  const longest = most(slow, ({us}) => us);
  fill(section, table([
    {title: "time", classes: "faint", cell: ({time}) => format.clock(time)},
    {title: "command and client", classes: "text",
     cell: (command) => element("span", "", `${command.words.join(" ")} `, element("small", "", nameOf(command)))},
    {title: "took", classes: "number", cell: ({us}) => format.nanoseconds(us * 1000)},
    {title: "", classes: "extra", cell: ({us}) => meter(us / longest, "pink")},
  ], slow));
}

export function showClients(section, {clients}) {
  if (!clients) return;
  if (clients.length === 0) return fill(section, note("Nobody is connected."));
  fill(section, table([
    {title: "highest load first", classes: "text", cell: nameOf},
    {title: "last command", classes: "faint extra", cell: ({command}) => format.command(command)},
    {title: "idle", classes: "number faint extra", cell: ({idle}) => format.span(idle)},
    {title: "commands/s", classes: "number", cell: ({commandRate}) => format.rate(commandRate)},
    {title: "traffic/s", classes: "number extra", cell: ({byteRate}) => format.bytes(byteRate)},
    {title: "buffers", classes: "number", cell: ({bytes}) => format.bytes(bytes)},
  ], clients));
}

export function showShortClients(section, {shortClients}) {
  if (!shortClients) return;
  subtitle(section, "closed within a second, by host");
  if (shortClients.length === 0) return fill(section, note("There were none in the last ten seconds."));
  fill(section, table([
    {title: "most connections first", classes: "text", cell: ({host}) => host},
    {title: "connections/s", classes: "number", cell: ({connectionRate}) => format.rate(connectionRate)},
    {title: "commands/s", classes: "number", cell: ({commandRate}) => format.rate(commandRate)},
    {title: "traffic/s", classes: "number extra", cell: ({byteRate}) => format.bytes(byteRate)},
  ], shortClients));
}
