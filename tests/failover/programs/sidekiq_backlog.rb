# For Sidekiq 6. This program adds a backlog of jobs and then ten a second, and prints each acknowledged number.
# `sidekiq -r ./sidekiq_backlog.rb` runs the jobs.
require "sidekiq"

password = ENV["PASSWORD"]
sentinels = ENV["SENTINELS"].split(",").map { _1.split(":") }.map { |host, port| {host:, port: port.to_i, password:} }
Sidekiq.redis = {url: "redis://mymaster", sentinels:, password:}

class BacklogJob
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV["DONE_FILE"], "#{number}\n", mode: "a")
    sleep 0.1
  end
end

unless Sidekiq.server?
  $stdout.sync = true
  backlog = ENV["BACKLOG"].to_i
  (0...backlog).each_slice(1000) do |numbers|
    Sidekiq::Client.push_bulk("class" => BacklogJob, "args" => numbers.map { [_1] })
    puts numbers
  end
  backlog.step do |number|
    BacklogJob.perform_async(number)
    puts number
  rescue Redis::BaseError => error
    warn "job #{number}: #{error.message}"
  ensure
    sleep 0.1
  end
end
