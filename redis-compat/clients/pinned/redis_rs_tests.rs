//! Tests with redis-rs, in RESP2 and RESP3. ../../README.md describes the environment variables and the output.

use std::collections::HashMap;
use std::process::ExitCode;
use std::{env, thread};

use redis::cluster::{ClusterClient, cluster_pipe};
use redis::sentinel::{Sentinel, SentinelNodeConnectionInfo};
use redis::streams::{StreamInfoGroupsReply, StreamReadOptions, StreamReadReply};
use redis::{Client, Commands, ConnectionLike, ExpireOption, ProtocolVersion, RedisConnectionInfo, RedisResult, Script};

type Outcome = Result<(), Box<dyn std::error::Error + Send + Sync>>;

const WITHIN_SECONDS: f64 = 60.0; // Whatever takes longer hangs.

macro_rules! equal {
    ($found:expr, $expected:expr) => {
        match (&$found, &$expected) {
            (found, expected) if found != expected => return Err(format!("{found:?} is not {expected:?}").into()),
            _ => {}
        }
    };
}

fn types(connection: &mut impl Commands, key: &str) -> Outcome {
    let (hash, scores) = (format!("{key}:hash"), format!("{key}:scores"));
    equal!(connection.get::<_, Option<String>>(key)?, None::<String>);
    let () = connection.set_ex(key, b"\x00\xff", 3600)?;
    equal!(connection.get::<_, Vec<u8>>(key)?, b"\x00\xff");
    equal!(connection.lpush::<_, _, ()>(key, 1).err().and_then(|error| error.code().map(String::from)),
           Some(String::from("WRONGTYPE")));
    let () = connection.hset_multiple(&hash, &[("a", 1), ("b", 2)])?;
    equal!(connection.hexpire::<_, _, Vec<i64>>(&hash, 3600, ExpireOption::NONE, &["a", "c"])?, [1, -2]);
    equal!(connection.hgetall::<_, HashMap<String, i64>>(&hash)?, HashMap::from([("a".into(), 1), ("b".into(), 2)]));
    let () = connection.zadd_multiple(&scores, &[(2.5, 7), (-1.0, 8)])?;
    equal!(connection.zrange_withscores::<_, Vec<(i64, f64)>>(&scores, 0, -1)?, [(8, -1.0), (7, 2.5)]);
    Ok(())
}

fn transaction(connection: &mut impl ConnectionLike, key: &str) -> Outcome {
    let replies: (i64, String) = redis::pipe().atomic().set(key, 1).ignore().incr(key, 2).get(key).query(connection)?;
    equal!(replies, (3, String::from("3")));
    Ok(())
}

/// The library loads the script after NOSCRIPT.
fn script(connection: &mut impl ConnectionLike, key: &str) -> Outcome {
    let script = Script::new(&format!("return {{redis.call('INCRBY', KEYS[1], ARGV[1]), '{key}'}}"));
    equal!(script.key(key).arg(5).invoke::<(i64, String)>(connection)?, (5, String::from(key)));
    Ok(())
}

fn consumer_group(connection: &mut impl Commands, key: &str) -> Outcome {
    let () = connection.xgroup_create_mkstream(key, "group", "$")?;
    let id: String = connection.xadd(key, "*", &[("job", 7)])?;
    let options = StreamReadOptions::default().group("group", "worker");
    let read: StreamReadReply = connection.xread_options(&[key], &[">"], &options)?;
    equal!(read.keys[0].ids[0].get::<i64>("job"), Some(7));
    equal!(connection.xinfo_groups::<_, StreamInfoGroupsReply>(key)?.groups[0].pending, 1);
    equal!(connection.xack::<_, _, _, i64>(key, "group", &[id])?, 1);
    Ok(())
}

fn blocking_pop(mut consumer: impl Commands + Send, producer: &mut impl Commands, key: &str) -> Outcome {
    thread::scope(|scope| {
        let popping = scope.spawn(move || consumer.blpop::<_, (String, i64)>(key, WITHIN_SECONDS));
        let () = producer.rpush(key, 7)?;
        equal!(popping.join().expect("the consumer has ended")?, (String::from(key), 7));
        Ok(())
    })
}

/// The keys belong to all masters.
fn cluster_pipeline(client: &ClusterClient, key: &str) -> Outcome {
    let mut pipeline = cluster_pipe();
    for number in 0..100 {
        pipeline.incr(format!("{key}:{number}"), number);
    }
    equal!(pipeline.query::<Vec<i64>>(&mut client.get_connection()?)?, Vec::from_iter(0..100));
    Ok(())
}

fn channel(client: &Client, name: &str) -> Outcome {
    let mut connection = client.get_connection()?;
    let mut subscriber = connection.as_pubsub();
    subscriber.subscribe(name)?;
    equal!(client.get_connection()?.publish::<_, _, i64>(name, "hello")?, 1);
    equal!(subscriber.get_message()?.get_payload::<String>()?, "hello");
    Ok(())
}

struct Tests {
    protocol: ProtocolVersion,
    have_failed: bool,
}

impl Tests {
    /// The test's full name is its key.
    fn run(&mut self, name: &str, test: impl FnOnce(&str) -> Outcome) {
        let name = format!("{:?}:{name}", self.protocol);
        match test(&name) {
            Ok(()) => println!("ok {name}"),
            Err(error) => {
                self.have_failed = true;
                println!("not ok {name}: {error}");
            }
        }
    }

    fn run_common<C: Commands + Send>(&mut self, connect: impl Fn() -> RedisResult<C>) {
        self.run("types", |key| types(&mut connect()?, key));
        self.run("script", |key| script(&mut connect()?, key));
        self.run("consumer group", |key| consumer_group(&mut connect()?, key));
        self.run("blocking pop", |key| blocking_pop(connect()?, &mut connect()?, key));
    }

    fn run_all(&mut self, urls: &[String]) -> RedisResult<()> {
        if env::var("CLUSTER").is_ok() {
            let client = ClusterClient::builder(urls.to_vec()).use_protocol(self.protocol).build()?;
            self.run_common(|| client.get_connection());
            self.run("pipeline", |key| cluster_pipeline(&client, key));
            return Ok(());
        }
        let settings = RedisConnectionInfo::default().set_protocol(self.protocol);
        let client = match env::var("MASTER_NAME") {
            Ok(name) => {
                let node = SentinelNodeConnectionInfo::default().set_redis_connection_info(settings);
                Sentinel::build(urls.to_vec())?.master_for(&name, Some(&node))?
            }
            Err(_) => Client::open(urls[0].parse::<redis::ConnectionInfo>()?.set_redis_settings(settings))?,
        };
        self.run_common(|| client.get_connection());
        self.run("transaction", |key| transaction(&mut client.get_connection()?, key));
        self.run("channel", |name| channel(&client, name));
        Ok(())
    }
}

fn main() -> RedisResult<ExitCode> {
    let addresses = env::var("ADDRESSES").expect("ADDRESSES is set");
    let urls: Vec<_> = addresses.split(',').map(|address| format!("redis://{address}")).collect();
    let mut status = ExitCode::SUCCESS;
    for protocol in [ProtocolVersion::RESP2, ProtocolVersion::RESP3] {
        let mut tests = Tests { protocol, have_failed: false };
        tests.run_all(&urls)?;
        if tests.have_failed {
            status = ExitCode::FAILURE;
        }
    }
    Ok(status)
}
